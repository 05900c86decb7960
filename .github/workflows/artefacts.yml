# Builds all artefacts of a release, each with its CycloneDX list, and audits the lists.
name: Artefacts

on:
  push:
    branches: [main]
  pull_request:
  # Advisories appear without a commit.
  schedule:
    - cron: "29 3 * * *"
  workflow_call:

permissions:
  contents: read

defaults:
  run:
    shell: bash

# These jobs use no cache, because other workflows can write to it.
jobs:
  archive:
    strategy:
      matrix:
        os: [ubuntu-latest, ubuntu-24.04-arm, macos-latest]
    runs-on: ${{ matrix.os }}
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@fbc6f3992d24b796d5a048ff273f7fcc4a7b6c09 # v5.1.0
        with:
          persist-credentials: false
      - uses: actions/setup-node@a0853c24544627f65ddf259abe73b1d18a591444 # v5.0.0
        with:
          node-version-file: cmd/packaging/node-version
          check-latest: true
          package-manager-cache: false
      - name: Pack the archive, and start a cluster from it
        run: |
          npm ci
          npm run pack:archive -- release
          archive=$(echo "$PWD"/release/*.tar.gz)
          cd "$RUNNER_TEMP"
          tar -xzf "$archive"
          cd ./ringset-*/
          cp sbom.cdx.json "$archive.cdx.json"
          ./ringset up --detach --config cluster-configs/single.yaml
          ./ringset send --as ann --to ann hello
          ./ringset down
      - name: Check that the guide names a sufficient glibc
        if: runner.os == 'Linux'
        run: |
          needed=$(jq --exit-status --raw-output .glibc "$RUNNER_TEMP"/ringset-*/archive.json)
          named=$(grep -oP 'glibc \K[\d.]+(?= or newer)' docs/operate/one-server.md)
          printf '%s\n' "$needed" "$named" | sort --version-sort --check
      - uses: actions/upload-artifact@bbbca2ddaa5d8feaa63e36b76fdaad77386f024f # v7.0.0
        with:
          name: release-${{ matrix.os }}
          path: release

  packages:
    runs-on: ubuntu-latest
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@fbc6f3992d24b796d5a048ff273f7fcc4a7b6c09 # v5.1.0
        with:
          persist-credentials: false
      - uses: actions/setup-node@a0853c24544627f65ddf259abe73b1d18a591444 # v5.0.0
        with:
          node-version-file: cmd/packaging/node-version
          package-manager-cache: false
      - name: Pack the program and the SDK
        run: |
          npm ci
          mkdir release
          npm pack --pack-destination release
          npm run pack:sdk -- release
          version=$(jq --raw-output .version package.json)
          cd release
          tar -xzOf "ringset-$version.tgz" package/dist/sbom.cdx.json >"ringset-$version.tgz.cdx.json"
          tar -xzOf "ringset-sdk-$version.tgz" package/sbom.cdx.json >"ringset-sdk-$version.tgz.cdx.json"
      - uses: anchore/sbom-action/download-syft@e22c389904149dbc22b58101806040fa8d37a610 # v0.24.0
        id: syft
      - name: Build the image, and list its contents
        env:
          SYFT: ${{ steps.syft.outputs.cmd }}
        # Syft finds the base image and the installed libraries. It learns the bundled libraries
        # from the lists in the package.
        run: |
          version=$(jq --raw-output .version package.json)
          image=release/ringset-image-$version.tar.gz
          docker build --file cluster-configs/deploy/Containerfile --tag "ringset:$version" release
          docker run --rm "ringset:$version" --version
          docker save "ringset:$version" | gzip >"$image"
          "$SYFT" scan "docker:ringset:$version" --select-catalogers +sbom-cataloger,-file \
            --output "cyclonedx-json@1.6=$image.cdx.json"
          jq --exit-status 'any(.components[]; .name == "fastify")' "$image.cdx.json"
      - uses: actions/upload-artifact@bbbca2ddaa5d8feaa63e36b76fdaad77386f024f # v7.0.0
        with:
          name: release-packages
          path: release

  audit:
    needs: [archive, packages]
    runs-on: ubuntu-latest
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@fbc6f3992d24b796d5a048ff273f7fcc4a7b6c09 # v5.1.0
        with:
          persist-credentials: false
          sparse-checkout: .github
      - uses: actions/download-artifact@3e5f45b2cfb9172054b4087a40e8e0b5a5461e7c # v8.0.1
        with:
          pattern: release-*
          merge-multiple: true
          path: release
      - uses: anchore/scan-action/download-grype@e1165082ffb1fe366ebaf02d8526e7c4989ea9d2 # v7.4.0
        id: grype
      - name: Look up the components of each list in the advisories
        env:
          GRYPE: ${{ steps.grype.outputs.cmd }}
        run: |
          status=0
          for list in release/*.cdx.json; do
            echo "== $list"
            "$GRYPE" "sbom:$list" --config .github/grype.yaml || status=1
          done
          exit "$status"
