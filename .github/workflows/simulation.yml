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
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-node@v5
        with:
          node-version: 24
          cache: npm
      - run: npm ci
      - run: node dist/bin/ringset.js sim --minutes 120 --seconds ${{ matrix.seconds }} --keep failures
      - uses: actions/upload-artifact@v4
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
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-node@v5
        with:
          node-version: 24
          cache: npm
      - run: npm ci
      - run: npx vitest run test/long/costs.test.ts
        env:
          RINGSET_LONG: "1"
