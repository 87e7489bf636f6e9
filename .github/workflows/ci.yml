# SPDX-License-Identifier: BSD-3-Clause
# Runs what .ci/run runs, on each push and pull request.
name: ci

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: true

jobs:
  test:
    runs-on: ubuntu-latest
    timeout-minutes: 60
    container:
      image: debian:12
      options: --privileged # the tests make network namespaces and tap interfaces
    steps:
      - name: Install git, for a checkout with history
        run: apt-get update && apt-get install --yes --no-install-recommends ca-certificates git make
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # `make lint` asks the history which files are new, and the tests build earlier releases
      - name: Let root use the checkout of the runner's user
        run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: ./.github/actions/gcc-16
      - run: .ci/run

  # Lint's verdicts go by the versions of Debian 12's tools, so Debian 13 only runs the demo. That installs clang 22, and builds with it.
  debian-13:
    runs-on: ubuntu-latest
    timeout-minutes: 60
    container:
      image: debian:13
      options: --privileged
    steps:
      - run: apt-get update && apt-get install --yes --no-install-recommends ca-certificates git make
      - uses: actions/checkout@v5
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: make demo

  # These systems build and run the unit tests. Their headers may cause more warnings, which are no errors here.
  other-systems:
    runs-on: ubuntu-latest
    timeout-minutes: 60
    strategy:
      fail-fast: false
      matrix:
        include:
          - image: ubuntu:24.04
            prepare: apt-get update && apt-get install --yes --no-install-recommends ca-certificates git make
          - image: fedora:44
            prepare: dnf install -y gcc git-core make
            has-gcc-16: true
          - image: almalinux:10 # a rebuild of RHEL that needs no subscription
            prepare: dnf install -y dnf-plugins-core epel-release bzip2 git-core make tar && dnf config-manager --set-enabled crb
    container:
      image: ${{ matrix.image }}
      options: --privileged
    steps:
      - run: ${{ matrix.prepare }}
      - uses: actions/checkout@v5
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - if: ${{ !matrix.has-gcc-16 }}
        uses: ./.github/actions/gcc-16
      - run: make deps
      - run: make WERROR= install unit
