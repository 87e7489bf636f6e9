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
      - name: Install GCC 16, which Debian lacks
        uses: mamba-org/setup-micromamba@v2
        with:
          environment-name: gcc
          create-args: -c conda-forge gcc=16
          init-shell: none
      - name: Let it use Debian's headers and libraries
        run: |
          printf '#!/bin/sh\nexec %s/envs/gcc/bin/gcc --sysroot=/ "$@"\n' "$MAMBA_ROOT_PREFIX" >/usr/local/bin/gcc
          chmod 755 /usr/local/bin/gcc
      - run: .ci/run

  # Lint's verdicts go by the versions of Debian 12's tools, so Debian 13 builds with its own two compilers, and runs the demo.
  debian-13:
    runs-on: ubuntu-latest
    timeout-minutes: 60
    container:
      image: debian:13
      options: --privileged
    steps:
      - run: apt-get update && apt-get install --yes --no-install-recommends ca-certificates clang git make
      - uses: actions/checkout@v5
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: make CC=gcc demo
      - run: make CC=clang BUILD=build/clang

  # These systems build and run the unit tests. Their own compilers may warn of more, which is no error here.
  other-systems:
    runs-on: ubuntu-latest
    timeout-minutes: 60
    strategy:
      fail-fast: false
      matrix:
        include:
          - image: ubuntu:24.04
            prepare: apt-get update && apt-get install --yes --no-install-recommends ca-certificates git make
          - image: fedora:43
            prepare: dnf install -y git-core make
          - image: almalinux:10 # a rebuild of RHEL that needs no subscription
            prepare: dnf install -y dnf-plugins-core epel-release git-core make && dnf config-manager --set-enabled crb
    container:
      image: ${{ matrix.image }}
      options: --privileged
    steps:
      - run: ${{ matrix.prepare }}
      - uses: actions/checkout@v5
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: make deps
      - run: make CC=gcc WERROR= install unit
