name: Release

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

jobs:
  ci:
    uses: ./.github/workflows/ci.yml

  archive:
    needs: ci
    strategy:
      matrix:
        os: [ubuntu-latest, ubuntu-24.04-arm, macos-latest]
    runs-on: ${{ matrix.os }}
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-node@v5
        with:
          node-version: 24
          cache: npm
      - name: Pack the archive, and start a cluster from it
        run: |
          npm ci
          npm run pack:archive -- release
          cd "$RUNNER_TEMP"
          tar -xzf "$GITHUB_WORKSPACE"/release/*.tar.gz
          ./ringset-*/ringset up --detach --config ./ringset-*/cluster-configs/single.yaml
          ./ringset-*/ringset send --as ann --to ann hello
          ./ringset-*/ringset down
      - uses: actions/upload-artifact@v4
        with:
          name: archive-${{ matrix.os }}
          path: release/*.tar.gz

  publish:
    needs: archive
    runs-on: ubuntu-latest
    timeout-minutes: 20
    permissions:
      contents: write
    defaults:
      run:
        shell: bash
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-node@v5
        with:
          node-version: 24
          cache: npm
      - name: Check the version and the changelog
        run: |
          version=$(node --print "require('./package.json').version")
          test "v$version" = "$GITHUB_REF_NAME"
          awk -v version="$version" '/^## / { inside = $2 == version; next } inside' CHANGELOG.md >notes.md
          test -s notes.md
          echo "VERSION=$version" >>"$GITHUB_ENV"
      - name: Pack the program and the SDK
        run: |
          npm ci
          mkdir release
          npm pack --pack-destination release
          npm run pack:sdk -- release
      - name: Build the image
        run: |
          docker build --file cluster-configs/deploy/Containerfile --tag "ringset:$VERSION" release
          docker run --rm "ringset:$VERSION" --version
          docker save "ringset:$VERSION" | gzip >"release/ringset-image-$VERSION.tar.gz"
      - name: Push the image
        if: vars.IMAGE != ''
        env:
          IMAGE: ${{ vars.IMAGE }}
          REGISTRY_USER: ${{ secrets.REGISTRY_USER }}
          REGISTRY_PASSWORD: ${{ secrets.REGISTRY_PASSWORD }}
        run: |
          docker login "${IMAGE%%/*}" --username "$REGISTRY_USER" --password-stdin <<<"$REGISTRY_PASSWORD"
          docker tag "ringset:$VERSION" "$IMAGE:$VERSION"
          docker push "$IMAGE:$VERSION"
      - uses: actions/download-artifact@v5
        with:
          pattern: archive-*
          merge-multiple: true
          path: release
      - name: Publish the release
        env:
          GH_TOKEN: ${{ github.token }}
        run: |
          (cd release && sha256sum ringset-* >SHA256SUMS)
          gh release create "$GITHUB_REF_NAME" release/* --title "ringset $VERSION" --notes-file notes.md
