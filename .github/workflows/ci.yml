name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: true

jobs:
  test:
    runs-on: ubuntu-latest
    timeout-minutes: 60
    container:
      # Debian 12 has the compiler that reproduces the committed native binaries.
      image: node:20-bookworm
      # The tests create namespaces, mounts and cgroups, and start their own Docker daemon.
      options: --privileged --init --cgroupns=host --volume /tmp
    steps:
      - uses: actions/checkout@v4
        with:
          # Upgrade tests build earlier releases from their commits.
          fetch-depth: 0
          persist-credentials: false
      # With micromamba on the PATH, the tests also run against real Nomad, Consul and Vault.
      - uses: mamba-org/setup-micromamba@v2
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: bash .ci/run

  docs:
    runs-on: ubuntu-latest
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - run: npm ci
      - run: npm run docs:site -- --check-search
