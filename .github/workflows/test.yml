# Runs the linters and the quick suite (.ci/run) for every pull request and every push to main.
name: test

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  quick-suite:
    runs-on: ubuntu-latest
    timeout-minutes: 60
    container:
      image: debian:12
      # The tests mount file systems and create namespaces. The init process reaps the daemons that they stop.
      options: --privileged --init
      # Bricks need a real file system, not the container's overlay.
      volumes:
        - /tmp
        - /var/tmp
    env:
      CCACHE_DIR: /var/cache/ccache
      CCACHE_MAXSIZE: 2G
    steps:
      - name: Install what the checkout and the cache need
        run: |
          apt-get update
          apt-get install -y --no-install-recommends ca-certificates git zstd
          git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0  # lint reads the history to find the new and the changed files
          persist-credentials: false
      - uses: actions/cache@v6
        with:
          path: ${{ env.CCACHE_DIR }}
          key: ccache-debian-12-${{ github.sha }}
          restore-keys: ccache-debian-12-
      - uses: mamba-org/setup-micromamba@v2
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - name: Install GCC 16
        run: tools/install-gcc
      - name: Run the quick suite
        run: .ci/run
        env:
          # A push can add several commits to main, and lint must read all of them.
          ASHLAR_LINT_BASE: ${{ github.event_name == 'push' && !github.event.created && !github.event.forced && github.event.before || '' }}
      - name: Keep the logs of failed tests
        if: failure()
        uses: actions/upload-artifact@v7
        with:
          name: test-logs
          path: build/test-logs
          if-no-files-found: ignore
