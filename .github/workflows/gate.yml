# Fixed seeds, and only time bounds that hold on a busy machine. A release depends on it, and it
# also runs each night.
name: Gate

on:
  schedule:
    - cron: "43 1 * * *"
  workflow_dispatch:
  workflow_call:

permissions:
  contents: read

jobs:
  tests:
    name: Tests, part ${{ matrix.part }}
    runs-on: ubuntu-latest
    timeout-minutes: 180
    strategy:
      fail-fast: false
      matrix:
        part: [1, 2, 3, 4, 5, 6, 7, 8]
    # The tests use Debian's packages, and create network namespaces.
    container:
      image: node:26-bookworm
      options: --privileged --init
    steps:
      - uses: actions/checkout@fbc6f3992d24b796d5a048ff273f7fcc4a7b6c09 # v5.1.0
        with:
          persist-credentials: false
          # The upgrade tests build the commit in .ci/previous-release.
          fetch-depth: 0
      - uses: mamba-org/setup-micromamba@d7c9bd84e824b79d2af72a2d4196c7f4300d3476 # v3.0.0
        with:
          init-shell: none
      - run: .ci/run gate --shard=${{ matrix.part }}/8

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

  mutants:
    name: Mutants
    runs-on: ubuntu-latest
    timeout-minutes: 180
    steps:
      - uses: actions/checkout@fbc6f3992d24b796d5a048ff273f7fcc4a7b6c09 # v5.1.0
        with:
          persist-credentials: false
      - uses: actions/setup-node@a0853c24544627f65ddf259abe73b1d18a591444 # v5.0.0
        with:
          node-version-file: cmd/packaging/node-version
      - run: npm ci
      - run: npm run tools
      - run: npm run test:mutants
      - run: npm run test:long -- checkers

  # The defects that show as a wrong result, which a drill finds on a machine of any speed.
  broken-builds:
    name: Broken builds
    runs-on: ubuntu-latest
    timeout-minutes: 180
    # A power loss needs root and a loop device.
    container:
      image: node:26-bookworm
      options: --privileged --init
    steps:
      - uses: actions/checkout@fbc6f3992d24b796d5a048ff273f7fcc4a7b6c09 # v5.1.0
        with:
          persist-credentials: false
      - run: npm ci
      - run: node test/broken-builds.ts --safety
