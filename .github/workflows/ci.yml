name: CI
on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: "0 3 * * 0"
  workflow_dispatch:
permissions:
  contents: read

jobs:
  check:
    strategy:
      fail-fast: false
      matrix:
        # A change gets the first check. The weekly run, and one that you start by hand, get the slow ones.
        name: >-
          ${{ fromJSON((github.event_name == 'push' || github.event_name == 'pull_request') && '["always"]' ||
          '["asan", "tsan", "compat", "integration", "kubernetes", "transports", "packaging", "wheel", "python", "analysis", "debian12", "debian13",
          "arm64", "coverage", "models", "newest", "mutants 1/12", "mutants 2/12", "mutants 3/12", "mutants 4/12", "mutants 5/12", "mutants 6/12", "mutants 7/12",
          "mutants 8/12", "mutants 9/12", "mutants 10/12", "mutants 11/12", "mutants 12/12"]') }}
    runs-on: ubuntu-latest
    timeout-minutes: 90
    container:
      image: debian:12
      options: --init --privileged  # tests make namespaces and mounts
    steps:
      - run: |
          apt-get update && apt-get install -y --no-install-recommends ca-certificates git
          git config --system safe.directory '*'
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0  # `compat` builds the earlier releases
      - if: matrix.name != 'always'
        uses: mamba-org/setup-micromamba@v2
      - run: .ci/run ${{ matrix.name }}
