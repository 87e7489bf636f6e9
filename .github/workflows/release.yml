# SPDX-License-Identifier: BSD-3-Clause
# For a tag such as v0.3.0: builds the packages, the wheel, the image and the chart, and keeps them as artifacts of the run.
# It also pushes the image if the repository has the variable IMAGE_REPOSITORY (HOST/PATH), and the secrets REGISTRY_USER and
# REGISTRY_PASSWORD. This workflow has not run yet; `make container-test` checks its syntax.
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
    runs-on: ubuntu-latest
    timeout-minutes: 45
    container: debian:${{ matrix.debian }}
    steps:
      - run: apt-get update && apt-get install --yes --no-install-recommends ca-certificates git make python3-venv
      - uses: actions/checkout@v5
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: make deb
      - uses: actions/upload-artifact@v4
        with:
          name: debian-${{ matrix.debian }}
          path: build/deb/*.deb
          if-no-files-found: error
      - name: Build the wheel with the older C library
        if: matrix.debian == 12
        run: python3 -m venv build/env && build/env/bin/pip wheel --no-index --wheel-dir build/wheel dataplane/client/python
      - if: matrix.debian == 12
        uses: actions/upload-artifact@v4
        with:
          name: wheel
          path: build/wheel/*.whl
          if-no-files-found: error

  image:
    needs: version
    runs-on: ubuntu-latest
    timeout-minutes: 45
    env:
      IMAGE: ${{ vars.IMAGE_REPOSITORY || 'localhost/godwit' }}
      BASE: ${{ vars.IMAGE_BASE || 'debian:13' }}
    steps:
      - uses: actions/checkout@v5
      - run: make image ENGINE=docker
      - name: Start the image
        run: |
          docker run --detach --name godwit --read-only --cap-drop all "$IMAGE"
          timeout 60 sh -c 'until docker exec godwit godwitctl set greeting hello; do sleep 1; done'
          docker stop godwit
      - name: Save the image and the chart
        run: |
          mkdir -p build/release
          docker save --output build/release/godwit-image.tar "$IMAGE:$(cat VERSION)"
          helm package --destination build/release scripts/container/chart
      - uses: actions/upload-artifact@v4
        with:
          name: image-and-chart
          path: build/release/*
          if-no-files-found: error
      - name: Push the image
        if: vars.IMAGE_REPOSITORY != ''
        env:
          REGISTRY_USER: ${{ secrets.REGISTRY_USER }}
          REGISTRY_PASSWORD: ${{ secrets.REGISTRY_PASSWORD }}
        run: |
          printf %s "$REGISTRY_PASSWORD" | docker login --username "$REGISTRY_USER" --password-stdin "${IMAGE%%/*}"
          docker push "$IMAGE:$(cat VERSION)"
