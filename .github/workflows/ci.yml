name: CI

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
  ci:
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    container:
      image: debian:12
      # The Kubernetes tests create namespaces and run containers. Their overlay file systems cannot be stacked on the
      # container's own, so the cache directory that holds their state is a volume.
      options: --privileged --init
      volumes: [/var/cache/dohle]
    env:
      CCACHE_DIR: /var/cache/dohle/ccache
      CCACHE_MAXSIZE: 2G
      DOHLE_CACHE: /var/cache/dohle/tests
    steps:
      - name: Install git and make
        run: apt-get update && apt-get install -y --no-install-recommends ca-certificates git make zstd
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0
          persist-credentials: false
      - name: Trust the checkout, which belongs to the runner's user
        run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/cache@v4
        with:
          path: /var/cache/dohle
          key: ci-${{ github.sha }}
          restore-keys: ci-
      - name: Install micromamba, which installs Kubernetes and Helm for the tests
        uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - run: .ci/run
