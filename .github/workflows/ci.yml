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
      # Go builds the etcd and restic of the packages.
      - uses: actions/setup-go@v5
        with:
          go-version-file: scripts/package/restic/go.mod
          cache-dependency-path: scripts/package/**/go.sum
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

  cli-package:
    runs-on: ubuntu-latest
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - run: npm run package -- --only cli
      - run: cp packages/agent/test/portable/{checks,installed}.ts release/
      - uses: actions/upload-artifact@v4
        with:
          name: cli
          path: release

  cli:
    needs: cli-package
    strategy:
      fail-fast: false
      matrix:
        os: [macos-latest, windows-latest]
        node: ["22.18", "24"]
    runs-on: ${{ matrix.os }}
    timeout-minutes: 15
    defaults:
      run:
        shell: bash
    steps:
      - uses: actions/setup-node@v4
        with:
          node-version: ${{ matrix.node }}
      - uses: actions/download-artifact@v4
        with:
          name: cli
      - run: npm install -g ./serai-cli-*.tgz
      - run: node --test installed.ts
