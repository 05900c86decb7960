# Tries new seeds each night. Each failure prints a command that reproduces it.
name: Exploration

on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  seeds:
    name: Simulation, ${{ matrix.seconds }} s of faults
    runs-on: ubuntu-latest
    # The reduction of a seed may run beyond `--minutes`.
    timeout-minutes: 180
    strategy:
      fail-fast: false
      matrix:
        seconds: [15, 60]
    steps:
      - uses: actions/checkout@fbc6f3992d24b796d5a048ff273f7fcc4a7b6c09 # v5.1.0
        with:
          persist-credentials: false
      - uses: actions/setup-node@a0853c24544627f65ddf259abe73b1d18a591444 # v5.0.0
        with:
          node-version-file: cmd/packaging/node-version
          cache: npm
      - run: npm ci
      - run: node dist/bin/ringset.js chaos sim --minutes 120 --seconds ${{ matrix.seconds }} --report failures
      - uses: actions/upload-artifact@bbbca2ddaa5d8feaa63e36b76fdaad77386f024f # v7.0.0
        if: ${{ !success() }}
        with:
          name: failing-seeds-${{ matrix.seconds }}s-${{ github.sha }}
          path: failures
          retention-days: 90

  tests:
    name: Tests with a new seed
    runs-on: ubuntu-latest
    timeout-minutes: 240
    # The tests use Debian's packages, and create network namespaces.
    container:
      image: node:26-bookworm
      options: --privileged --init
    steps:
      - uses: actions/checkout@fbc6f3992d24b796d5a048ff273f7fcc4a7b6c09 # v5.1.0
        with:
          persist-credentials: false
      - uses: mamba-org/setup-micromamba@d7c9bd84e824b79d2af72a2d4196c7f4300d3476 # v3.0.0
        with:
          init-shell: none
      - run: .ci/run explore

  fuzz:
    name: Fuzzing
    runs-on: ubuntu-latest
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@fbc6f3992d24b796d5a048ff273f7fcc4a7b6c09 # v5.1.0
        with:
          persist-credentials: false
      - uses: actions/setup-node@a0853c24544627f65ddf259abe73b1d18a591444 # v5.0.0
        with:
          node-version-file: cmd/packaging/node-version
      - run: npm ci
      - run: npm run tools
      - run: npm run test:long -- explore test/integration/fuzz.test.ts
        env:
          RINGSET_FUZZ_SECONDS: 1800
      - uses: actions/upload-artifact@bbbca2ddaa5d8feaa63e36b76fdaad77386f024f # v7.0.0
        if: ${{ !success() }}
        with:
          name: failing-inputs-${{ github.sha }}
          path: failures
          retention-days: 90
