name: CI

on:
  push:
    branches: [main]
  pull_request:
  # The release workflow runs these jobs on the tagged commit.
  workflow_call:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: true

jobs:
  test:
    strategy:
      fail-fast: false
      matrix:
        # `npm test`, and each phase of `npm run test:system`.
        phase:
          - quick
          - hosts
          - several machines
          - end to end
          - integration
          - tooling
          - simulation
          - exhaustive
          - server and commands
          - conformance
          - fuzz
    runs-on: ubuntu-latest
    timeout-minutes: 60
    container:
      # Debian 12 has the compiler that reproduces the committed native binaries.
      image: node:20-bookworm
      # The tests create namespaces, mounts and cgroups, and start their own Docker daemon.
      options: --privileged --init --cgroupns=host --volume /tmp
    steps:
      - uses: actions/checkout@d23441a48e516b6c34aea4fa41551a30e30af803 # v6.1.0
        with:
          # Upgrade tests build earlier releases from their commits.
          fetch-depth: 0
          persist-credentials: false
      # With micromamba on the PATH, the tests also run against real Nomad, Consul and Vault.
      - uses: mamba-org/setup-micromamba@d7c9bd84e824b79d2af72a2d4196c7f4300d3476 # v3.0.0
      # Go builds the etcd and restic of the packages.
      - uses: actions/setup-go@924ae3a1cded613372ab5595356fb5720e22ba16 # v6.5.0
        with:
          go-version-file: scripts/package/restic/go.mod
          cache-dependency-path: scripts/package/**/go.sum
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: bash .ci/run
        env:
          SERAI_CI_PHASE: ${{ matrix.phase }}

  docs:
    runs-on: ubuntu-latest
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@d23441a48e516b6c34aea4fa41551a30e30af803 # v6.1.0
        with:
          persist-credentials: false
      - run: npm ci
      - run: npm run docs:site -- --check-search

  cli-package:
    runs-on: ubuntu-latest
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@d23441a48e516b6c34aea4fa41551a30e30af803 # v6.1.0
        with:
          persist-credentials: false
      - run: npm run package -- --only cli
      - run: cp packages/agent/test/portable/{checks,installed}.ts release/
      - uses: actions/upload-artifact@bbbca2ddaa5d8feaa63e36b76fdaad77386f024f # v7.0.0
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
      - uses: actions/setup-node@249970729cb0ef3589644e2896645e5dc5ba9c38 # v6.5.0
        with:
          node-version: ${{ matrix.node }}
      - uses: actions/download-artifact@3e5f45b2cfb9172054b4087a40e8e0b5a5461e7c # v8.0.1
        with:
          name: cli
      - run: npm install -g ./serai-cli-*.tgz
      - run: node --test installed.ts
