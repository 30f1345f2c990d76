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
        # A pull request gets the steps of every change. A push, and a run that you start by hand, get the five checks of a release.
        name: >-
          ${{ fromJSON(github.event_name == 'pull_request' && '["always"]' || github.event_name == 'schedule' && '["weekly"]' ||
          '["main", "sanitizers", "neighbours", "packages", "platforms"]') }}
    runs-on: ubuntu-latest
    container:
      image: debian:12
      options: --init --privileged  # tests make namespaces and mounts
    env:
      CCACHE_DIR: /root/ccache
      CCACHE_MAXSIZE: 1G  # a repository's caches share 10 GB
    steps:
      - run: |
          apt-get update && apt-get install -y --no-install-recommends ca-certificates git bzip2 zstd
          git config --system safe.directory '*'
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0  # `compat` builds the last release
      - uses: mamba-org/setup-micromamba@v3
      - run: tests/toolchain.sh
      # A check without a cache of its own begins with that of `main`, which has the optimised library.
      - id: cache
        uses: actions/cache/restore@v6
        with:
          path: |
            /root/ccache
            build/releases
          key: compiled-${{ matrix.name }}-${{ github.sha }}
          restore-keys: |
            compiled-${{ matrix.name }}-
            compiled-main-
      # A job ends after 360 minutes. This earlier limit lets the next steps run.
      - run: .ci/run ${{ matrix.name }}
        timeout-minutes: ${{ matrix.name == 'weekly' && 340 || 180 }}
      - if: ${{ !cancelled() && steps.cache.outputs.cache-hit != 'true' }}
        uses: actions/cache/save@v6
        with:
          path: |
            /root/ccache
            build/releases
          key: ${{ steps.cache.outputs.cache-primary-key }}
      - if: failure()
        uses: actions/upload-artifact@v7
        with:
          name: logs-${{ matrix.name }}
          path: |
            build/logs
            build/fuzz
