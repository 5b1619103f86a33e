name: Release

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

jobs:
  package:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    # The packages need at least the glibc that they were built with, so this is the oldest one.
    container:
      image: swift:6.2-bookworm
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - name: Let root's git read the runner's folder
        run: git config --system --add safe.directory '*'
      - run: Scripts/package
        env:
          KVD_MAINTAINER: ${{ vars.KVD_MAINTAINER }}
      - uses: actions/upload-artifact@v4
        with:
          name: kvd-${{ github.ref_name }}
          path: dist
          if-no-files-found: error
