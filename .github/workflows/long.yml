# Runs each night, and a release depends on it. `.ci/run long` includes the slow integration tests,
# the upgrade from the previous release, and the test of confidentiality.
name: Long tests

on:
  schedule:
    - cron: "43 1 * * *"
  workflow_dispatch:
  workflow_call:

permissions:
  contents: read

jobs:
  long:
    name: Node ${{ matrix.node }}, ${{ matrix.part }}
    runs-on: ubuntu-latest
    timeout-minutes: 180
    strategy:
      fail-fast: false
      matrix:
        node: [24]
        part:
          - --shard=1/8
          - --shard=2/8
          - --shard=3/8
          - --shard=4/8
          - --shard=5/8
          - --shard=6/8
          - --shard=7/8
          - --shard=8/8
        include:
          # Its counts were recorded with this version, and other versions skip it.
          - node: 20
            part: test/long/work-counts.test.ts
    # The tests use Debian's packages, and create network namespaces.
    container:
      image: node:${{ matrix.node }}-bookworm
      options: --privileged --init
    steps:
      - uses: actions/checkout@fbc6f3992d24b796d5a048ff273f7fcc4a7b6c09 # v5.1.0
        with:
          persist-credentials: false
          # `.ci/run long` builds the commit in .ci/previous-release for the upgrade tests.
          fetch-depth: 0
      - uses: mamba-org/setup-micromamba@d7c9bd84e824b79d2af72a2d4196c7f4300d3476 # v3.0.0
        with:
          init-shell: none
      - run: .ci/run long ${{ matrix.part }}

  soak:
    name: Soak
    runs-on: ubuntu-latest
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@fbc6f3992d24b796d5a048ff273f7fcc4a7b6c09 # v5.1.0
        with:
          persist-credentials: false
      - uses: actions/setup-node@a0853c24544627f65ddf259abe73b1d18a591444 # v5.0.0
        with:
          node-version-file: cmd/packaging/node-version
      - run: npm ci
      - run: node dist/bin/ringset.js chaos soak --report soak
      - uses: actions/upload-artifact@bbbca2ddaa5d8feaa63e36b76fdaad77386f024f # v7.0.0
        if: ${{ !success() }}
        with:
          name: soak-${{ github.sha }}
          path: soak
          retention-days: 14

  fuzz:
    name: Fuzzing, Node ${{ matrix.node }}
    runs-on: ubuntu-latest
    timeout-minutes: 60
    strategy:
      fail-fast: false
      matrix:
        node: [20, 24]
    steps:
      - uses: actions/checkout@fbc6f3992d24b796d5a048ff273f7fcc4a7b6c09 # v5.1.0
        with:
          persist-credentials: false
      - uses: actions/setup-node@a0853c24544627f65ddf259abe73b1d18a591444 # v5.0.0
        with:
          node-version: ${{ matrix.node }}
      - run: npm ci
      - run: npx vitest run test/integration/fuzz.test.ts
        env:
          RINGSET_FUZZ_SECONDS: 1800
      - uses: actions/upload-artifact@bbbca2ddaa5d8feaa63e36b76fdaad77386f024f # v7.0.0
        if: ${{ !success() }}
        with:
          name: failing-inputs-node-${{ matrix.node }}-${{ github.sha }}
          path: failures
          retention-days: 90

  mutants:
    name: Mutants
    runs-on: ubuntu-latest
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@fbc6f3992d24b796d5a048ff273f7fcc4a7b6c09 # v5.1.0
        with:
          persist-credentials: false
      - uses: actions/setup-node@a0853c24544627f65ddf259abe73b1d18a591444 # v5.0.0
        with:
          node-version-file: cmd/packaging/node-version
      - run: npm ci
      - run: npm run test:mutants

  broken-builds:
    name: Broken builds
    runs-on: ubuntu-latest
    timeout-minutes: 180
    # A power loss needs root and a loop device.
    container:
      image: node:24-bookworm
      options: --privileged --init
    steps:
      - uses: actions/checkout@fbc6f3992d24b796d5a048ff273f7fcc4a7b6c09 # v5.1.0
        with:
          persist-credentials: false
      - run: npm ci
      - run: npm run test:broken-builds
