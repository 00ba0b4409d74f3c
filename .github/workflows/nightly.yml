name: Nightly

on:
  schedule:
    # GitHub may delay or drop runs that are due at the start of an hour.
    - cron: "23 1 * * *"
  workflow_dispatch:
  # weekly.yml runs the other steps with the same jobs.
  workflow_call:
    inputs:
      options:
        type: string
        required: true

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}

env:
  OPTIONS: ${{ inputs.options }}

jobs:
  test:
    # A job on GitHub's runners ends after six hours, so several share the steps.
    strategy:
      fail-fast: false
      matrix:
        shard: [1, 2, 3, 4, 5]
    runs-on: ubuntu-latest
    timeout-minutes: 360
    # The container and the first steps are those of ci.yml.
    container:
      image: node:20-bookworm
      options: --privileged --init --cgroupns=host --volume /tmp
    steps:
      - uses: actions/checkout@d23441a48e516b6c34aea4fa41551a30e30af803 # v6.1.0
        with:
          fetch-depth: 0
          persist-credentials: false
      - uses: mamba-org/setup-micromamba@d7c9bd84e824b79d2af72a2d4196c7f4300d3476 # v3.0.0
      - uses: actions/setup-go@924ae3a1cded613372ab5595356fb5720e22ba16 # v6.5.0
        with:
          go-version-file: scripts/package/restic/go.mod
          cache-dependency-path: scripts/package/**/go.sum
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: npm ci
      - run: env -u GITHUB_STEP_SUMMARY npm run nightly -- $OPTIONS --shard ${{ matrix.shard }}/${{ strategy.job-total }}
        # Leaves time for the upload.
        timeout-minutes: 340
      - run: find /tmp -maxdepth 1 -name 'serai-month-logs-*' -exec cp -r {} .cache/nightly \;
        if: always()
      - uses: actions/upload-artifact@bbbca2ddaa5d8feaa63e36b76fdaad77386f024f # v7.0.0
        if: always()
        with:
          name: nightly-${{ matrix.shard }}
          path: .cache/nightly
          include-hidden-files: true
          overwrite: true

  results:
    needs: test
    if: always()
    runs-on: ubuntu-latest
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@d23441a48e516b6c34aea4fa41551a30e30af803 # v6.1.0
        with:
          persist-credentials: false
      - run: npm ci
      - uses: actions/download-artifact@3e5f45b2cfb9172054b4087a40e8e0b5a5461e7c # v8.0.1
        with:
          pattern: nightly-*
          merge-multiple: true
          path: .cache/nightly
      - run: npm run nightly -- $OPTIONS --list
