name: Release

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

jobs:
  test:
    uses: ./.github/workflows/ci.yml

  package:
    needs: test
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    # A newer system links symbols that Scripts/package refuses.
    container:
      image: swift:6.3.1-bookworm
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
