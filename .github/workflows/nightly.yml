name: Nightly

on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

env:
  # A shared machine is slower than the tests' deadlines assume.
  KVD_PATIENCE: "5"

jobs:
  prove:
    runs-on: ubuntu-24.04
    timeout-minutes: 360
    container:
      image: swift:6.3.1-bookworm
      # Tests mount small file systems, shape a network link, and leave processes to be reaped.
      options: --privileged --init
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - name: Let root's git read the runner's folder
        run: git config --system --add safe.directory '*'
      - run: Scripts/prove

  sanitizers:
    strategy:
      fail-fast: false
      matrix:
        sanitizer: [tsan, asan]
    runs-on: ubuntu-24.04
    timeout-minutes: 360
    container:
      image: swift:6.3.1-bookworm
      # Tests mount small file systems, shape a network link, and leave processes to be reaped.
      options: --privileged --init
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - name: Let root's git read the runner's folder
        run: git config --system --add safe.directory '*'
      - run: Scripts/test --${{ matrix.sanitizer }}
      - if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: ${{ matrix.sanitizer }}-reports
          path: .build/${{ matrix.sanitizer }}-reports
          include-hidden-files: true
          if-no-files-found: ignore
