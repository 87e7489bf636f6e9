# SPDX-License-Identifier: BSD-3-Clause
# For a tag such as v0.4.0: makes a release on GitHub with the packages, the wheels, the chart and the images, for amd64 and arm64.
# The images also go to ghcr.io/OWNER/REPOSITORY. For another registry, give the repository the variable IMAGE_REPOSITORY
# (HOST/PATH), and the secrets REGISTRY_USER and REGISTRY_PASSWORD. This workflow has not run yet; `make container-test` checks its syntax.
name: release

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

jobs:
  version:
    runs-on: ubuntu-latest
    timeout-minutes: 5
    steps:
      - uses: actions/checkout@v5
      - name: Compare the tag with VERSION
        run: |
          [ "$GITHUB_REF_NAME" = "v$(cat VERSION)" ] || { echo "the tag is $GITHUB_REF_NAME, but VERSION says $(cat VERSION)"; exit 1; }

  packages:
    needs: version
    strategy:
      matrix:
        debian: [12, 13]
        arch: [amd64, arm64]
    runs-on: ${{ matrix.arch == 'arm64' && 'ubuntu-24.04-arm' || 'ubuntu-24.04' }}
    timeout-minutes: 45
    container: debian:${{ matrix.debian }}
    steps:
      - run: apt-get update && apt-get install --yes --no-install-recommends ca-certificates git make python3-venv
      - uses: actions/checkout@v5
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: ./.github/actions/gcc-16
      - run: make deb
      - name: Give the packages of each Debian names of their own
        env:
          SYSTEM: debian${{ matrix.debian }}
          ARCH: ${{ matrix.arch }}
        run: |
          mkdir build/release
          [ "$ARCH" = amd64 ] || rm -f build/deb/*_all.deb
          for file in build/deb/*.deb; do cp "$file" "build/release/$(basename "$file" .deb).$SYSTEM.deb"; done
      - name: Build the wheel with the older C library
        if: matrix.debian == 12
        run: python3 -m venv build/env && build/env/bin/pip wheel --no-index --wheel-dir build/release dataplane/client/python
      - uses: actions/upload-artifact@v4
        with:
          name: debian-${{ matrix.debian }}-${{ matrix.arch }}
          path: build/release/*
          if-no-files-found: error

  image:
    needs: version
    strategy:
      matrix:
        arch: [amd64, arm64]
    runs-on: ${{ matrix.arch == 'arm64' && 'ubuntu-24.04-arm' || 'ubuntu-24.04' }}
    timeout-minutes: 45
    env:
      ARCH: ${{ matrix.arch }}
      BASE: ${{ vars.IMAGE_BASE || 'debian:13' }}
    defaults:
      run:
        shell: bash # with pipefail
    steps:
      - uses: actions/checkout@v5
      - run: make image ENGINE=docker
      - name: Start the image
        run: |
          docker run --detach --name godwit --read-only --cap-drop all localhost/godwit
          timeout 60 sh -c 'until docker exec godwit godwitctl set greeting hello; do sleep 1; done'
          docker stop godwit
      - run: docker save localhost/godwit | gzip >"godwit-image-$(cat VERSION)-$ARCH.tar.gz"
      - uses: actions/upload-artifact@v4
        with:
          name: image-${{ matrix.arch }}
          path: godwit-image-*.tar.gz
          if-no-files-found: error

  # Nothing is published until everything has been built, and only this job may write.
  publish:
    needs: [packages, image]
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    permissions:
      contents: write
      packages: write
    steps:
      - uses: actions/checkout@v5
      - uses: actions/download-artifact@v4
        with:
          path: build/release
          merge-multiple: true
      - name: Log in to the registry
        env:
          REPOSITORY: ${{ vars.IMAGE_REPOSITORY || format('ghcr.io/{0}', github.repository) }}
          REGISTRY_USER: ${{ vars.IMAGE_REPOSITORY == '' && github.actor || secrets.REGISTRY_USER }}
          REGISTRY_PASSWORD: ${{ vars.IMAGE_REPOSITORY == '' && github.token || secrets.REGISTRY_PASSWORD }}
        run: |
          printf '%s\n' "IMAGE=${REPOSITORY,,}" "VERSION=$(cat VERSION)" >>"$GITHUB_ENV"
          printf %s "$REGISTRY_PASSWORD" | docker login --username "$REGISTRY_USER" --password-stdin "${REPOSITORY%%/*}"
      - name: Push the images under one tag
        run: |
          for arch in amd64 arm64; do
            docker load --input "build/release/godwit-image-$VERSION-$arch.tar.gz"
            docker tag "localhost/godwit:$VERSION" "$IMAGE:$VERSION-$arch"
            docker push "$IMAGE:$VERSION-$arch"
          done
          docker buildx imagetools create --tag "$IMAGE:$VERSION" "$IMAGE:$VERSION-amd64" "$IMAGE:$VERSION-arm64"
      - name: Pack the chart, with that image as its default
        run: |
          sed -i "s|^  repository: \"\"|  repository: $IMAGE|" scripts/container/chart/values.yaml
          helm package --destination build/release scripts/container/chart
          helm template godwit "build/release/godwit-$VERSION.tgz" --kube-version 1.34.0 | grep -F "$IMAGE:$VERSION"
      - name: Make the release
        env:
          GH_TOKEN: ${{ github.token }}
        working-directory: build/release
        run: |
          sha256sum -- * >../SHA256SUMS
          gh release create "$GITHUB_REF_NAME" ./* ../SHA256SUMS --verify-tag --title "Godwit $VERSION" --notes \
            "The image is \`$IMAGE:$VERSION\`. See [what has changed]($GITHUB_SERVER_URL/$GITHUB_REPOSITORY/blob/$GITHUB_REF_NAME/docs/reference/upgrading.md)."
