# A job that may write, or that has a secret, runs no code of the repository or of npm.
# A build runs the code of hundreds of packages, and any of them could replace a release.
name: Release

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

defaults:
  run:
    shell: bash

jobs:
  ci:
    uses: ./.github/workflows/ci.yml

  gate:
    uses: ./.github/workflows/gate.yml

  artefacts:
    uses: ./.github/workflows/artefacts.yml

  describe:
    needs: [ci, gate, artefacts]
    runs-on: ubuntu-latest
    timeout-minutes: 10
    outputs:
      files: ${{ steps.files.outputs.files }}
    steps:
      - uses: actions/checkout@fbc6f3992d24b796d5a048ff273f7fcc4a7b6c09 # v5.1.0
        with:
          persist-credentials: false
      - name: Check the version and the changelog
        run: |
          version=$(jq --raw-output .version package.json)
          test "v$version" = "$GITHUB_REF_NAME"
          awk -v version="$version" '/^## / { inside = $2 == version; next } inside' CHANGELOG.md >notes.md
          test -s notes.md
      - uses: actions/upload-artifact@bbbca2ddaa5d8feaa63e36b76fdaad77386f024f # v7.0.0
        with:
          name: notes
          path: notes.md
      - uses: actions/download-artifact@3e5f45b2cfb9172054b4087a40e8e0b5a5461e7c # v8.0.1
        with:
          pattern: release-*
          merge-multiple: true
          path: release
      - name: Name the artefacts
        id: files
        working-directory: release
        run: echo "files=$(jq --null-input --compact-output '$ARGS.positional' --args -- *gz)" >>"$GITHUB_OUTPUT"

  attest:
    needs: describe
    strategy:
      matrix:
        file: ${{ fromJSON(needs.describe.outputs.files) }}
    runs-on: ubuntu-latest
    timeout-minutes: 10
    permissions:
      id-token: write
      attestations: write
      artifact-metadata: write
    steps:
      - uses: actions/download-artifact@3e5f45b2cfb9172054b4087a40e8e0b5a5461e7c # v8.0.1
        with:
          pattern: release-*
          merge-multiple: true
      - name: Attest the origin
        uses: actions/attest@1e69f48acb82d1966a394da916b4c1698aa569d6 # v4.2.2
        with:
          subject-path: ${{ matrix.file }}
      - name: Attest the contents
        uses: actions/attest@1e69f48acb82d1966a394da916b4c1698aa569d6 # v4.2.2
        with:
          subject-path: ${{ matrix.file }}
          sbom-path: ${{ matrix.file }}.cdx.json

  publish:
    needs: attest
    runs-on: ubuntu-latest
    timeout-minutes: 20
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@3e5f45b2cfb9172054b4087a40e8e0b5a5461e7c # v8.0.1
        with:
          pattern: release-*
          merge-multiple: true
          path: release
      - uses: actions/download-artifact@3e5f45b2cfb9172054b4087a40e8e0b5a5461e7c # v8.0.1
        with:
          name: notes
      - name: Publish the release
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
        run: |
          (cd release && sha256sum ringset-* >SHA256SUMS)
          gh release create "$GITHUB_REF_NAME" release/* --verify-tag \
            --title "ringset ${GITHUB_REF_NAME#v}" --notes-file notes.md

  push-image:
    needs: publish
    if: vars.IMAGE != ''
    runs-on: ubuntu-latest
    timeout-minutes: 20
    permissions:
      id-token: write
      attestations: write
      artifact-metadata: write
    steps:
      - uses: actions/download-artifact@3e5f45b2cfb9172054b4087a40e8e0b5a5461e7c # v8.0.1
        with:
          name: release-packages
      - name: Push the image
        id: push
        env:
          IMAGE: ${{ vars.IMAGE }}
          REGISTRY_USER: ${{ secrets.REGISTRY_USER }}
          REGISTRY_PASSWORD: ${{ secrets.REGISTRY_PASSWORD }}
        run: |
          version=${GITHUB_REF_NAME#v}
          docker load --input "ringset-image-$version.tar.gz"
          docker login "${IMAGE%%/*}" --username "$REGISTRY_USER" --password-stdin <<<"$REGISTRY_PASSWORD"
          docker tag "ringset:$version" "$IMAGE:$version"
          docker push "$IMAGE:$version" | tee pushed.txt
          digest=$(grep -oP 'digest: \Ksha256:\w+' pushed.txt)
          echo "digest=$digest" >>"$GITHUB_OUTPUT"
      - name: Attest the origin
        uses: actions/attest@1e69f48acb82d1966a394da916b4c1698aa569d6 # v4.2.2
        with:
          subject-name: ${{ vars.IMAGE }}
          subject-digest: ${{ steps.push.outputs.digest }}
