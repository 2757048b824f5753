# Tests every push. For a version tag, such as v1.8.0, it also builds and tests the packages, and
# attaches them to a draft of a release. The steps call our scripts, so that each can be repeated by
# hand.
name: CI

on:
  push:
  pull_request:

permissions:
  contents: read

defaults:
  run:
    shell: bash

env:
  CCACHE_MAXSIZE: 1G
  CCACHE_COMPILERCHECK: "%compiler% --version" # each job installs GCC anew, so its time changes
  CCACHE_SLOPPINESS: pch_defines,time_macros # or ccache skips files with precompiled headers
  CCACHE_DEPEND: 1 # or a change to a comment can bring back an outdated precompiled header

jobs:
  test:
    strategy:
      fail-fast: false
      matrix:
        # The remaining part of .ci/run is the job build-for-windows.
        part: [tests, seeds, workloads, balancers, tidy, sanitized]
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    container:
      image: debian:12
      # The tests make namespaces, mounts and loop devices, and need a /tmp that is no overlay.
      options: --privileged --init
      volumes:
        - /dev:/dev
        - tmp:/tmp
    steps:
      # The linters need the history to tell which files are new, and only git checks that out.
      - run: apt-get update && apt-get install -y --no-install-recommends git ca-certificates
      - run: git config --global safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
          fetch-depth: 0
      - uses: mamba-org/setup-micromamba@v3 # scripts/install-deps gets GCC and CMake with it
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - run: scripts/install-deps ccache
      - uses: actions/cache@v6
        with:
          path: build/ccache
          key: ccache-${{ matrix.part }}-${{ github.sha }}
          restore-keys: ccache-${{ matrix.part }}-
      - run: echo "CCACHE_DIR=$PWD/build/ccache" >> "$GITHUB_ENV"
      - run: .ci/run ${{ matrix.part }}

  build-for-windows:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    container: debian:12
    steps:
      # The linters need the history to tell which files are new, and only git checks that out.
      - run: apt-get update && apt-get install -y --no-install-recommends git ca-certificates
      - run: git config --global safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
          fetch-depth: 0
      - uses: mamba-org/setup-micromamba@v3 # scripts/install-deps gets GCC and CMake with it
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - run: scripts/install-deps ccache
      - uses: actions/cache@v6
        with:
          path: build/ccache
          key: ccache-windows-${{ github.sha }}
          restore-keys: ccache-windows-
      - run: echo "CCACHE_DIR=$PWD/build/ccache" >> "$GITHUB_ENV"
      - run: .ci/run windows
      - uses: actions/upload-artifact@v7
        with:
          name: windows-programs
          path: build/windows/bin/*.exe
          if-no-files-found: error
          retention-days: 7

  test-on-windows:
    needs: build-for-windows
    runs-on: windows-2025
    timeout-minutes: 30
    env:
      # Git must leave the line ends of our scripts alone.
      GIT_CONFIG_COUNT: 1
      GIT_CONFIG_KEY_0: core.autocrlf
      GIT_CONFIG_VALUE_0: "false"
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: actions/download-artifact@v8
        with:
          name: windows-programs
          path: build/windows/bin
      - run: scripts/test on-windows

  # The programs that we ship are compiled without a cache, so that no earlier run can affect them.
  package:
    if: startsWith(github.ref, 'refs/tags/v')
    runs-on: ubuntu-24.04
    timeout-minutes: 180
    container:
      image: debian:12 # programs that are built there run with glibc 2.34
      # The tests of the packages boot systemd in containers of their own.
      options: --privileged --init
      volumes:
        - /dev:/dev
        - tmp:/tmp
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - run: apt-get update && apt-get install -y --no-install-recommends ca-certificates
      - uses: mamba-org/setup-micromamba@v3 # scripts/install-deps gets GCC and CMake with it
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - run: scripts/test packages # builds the packages for x86-64, and then tests them
      - run: scripts/package --arch arm64
      - run: scripts/package --image
      - run: scripts/package --windows
      - run: scripts/package --collect "$GITHUB_REF_NAME"
      - uses: actions/upload-artifact@v7
        with:
          name: downloads
          path: build/downloads
          if-no-files-found: error
          retention-days: 7

  # Only this job may write, and it runs nothing that was built. It does not wait for Windows,
  # because a failure there should not withhold the Linux packages.
  release:
    needs: [test, package]
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    permissions:
      contents: write
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: actions/download-artifact@v8
        with:
          name: downloads
          path: build/downloads
      - run: scripts/package --publish "$GITHUB_REF_NAME"
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
