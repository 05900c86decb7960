# These results depend on the speed of the machine, so nothing waits for them.
name: Benchmarks

on:
  schedule:
    - cron: "29 3 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  tests:
    name: Ratios to the targets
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
          fetch-depth: 0
      - uses: mamba-org/setup-micromamba@d7c9bd84e824b79d2af72a2d4196c7f4300d3476 # v3.0.0
        with:
          init-shell: none
      - run: .ci/run bench

  # Some of these defects show only as a missed deadline. The gate runs the others too.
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
      - run: node test/broken-builds.ts
