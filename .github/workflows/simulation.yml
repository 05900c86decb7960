name: Simulation

on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  seeds:
    name: New seeds, ${{ matrix.seconds }} s of faults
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

  costs:
    name: Expensive requests
    runs-on: ubuntu-latest
    timeout-minutes: 40
    steps:
      - uses: actions/checkout@fbc6f3992d24b796d5a048ff273f7fcc4a7b6c09 # v5.1.0
        with:
          persist-credentials: false
      - uses: actions/setup-node@a0853c24544627f65ddf259abe73b1d18a591444 # v5.0.0
        with:
          node-version-file: cmd/packaging/node-version
          cache: npm
      - run: npm ci
      - run: npx vitest run test/long/costs.test.ts
        env:
          RINGSET_LONG: "1"
