# A tag creates a draft release. A manual run only builds and tests the files.
name: Release

on:
  push:
    tags: ["v*"]
  workflow_dispatch:

permissions:
  contents: read

defaults:
  run:
    shell: bash

jobs:
  crates:
    runs-on: ubuntu-24.04
    steps:
      - uses: actions/checkout@v7
      # Otherwise .ci/package would take its Go from a third party's package on PyPI.
      - uses: actions/setup-go@v7
        with:
          go-version: "1.27"
          cache: false
      - run: rustup update --no-self-update stable
      - name: Compare the tag with the versions
        if: github.ref_type == 'tag'
        run: |
          grep -Fx "version = \"${GITHUB_REF_NAME#v}\"" Cargo.toml
          grep -Fx "version = \"${GITHUB_REF_NAME#v}\"" analyzer/python/Cargo.toml
      - run: .ci/package

  build:
    strategy:
      fail-fast: false
      matrix:
        os: [ubuntu-24.04, ubuntu-24.04-arm, macos-15, macos-15-intel, windows-2025]
    runs-on: ${{ matrix.os }}
    steps:
      - run: git config --global core.autocrlf false
      - uses: actions/checkout@v7
      - uses: actions/setup-python@v7
        with:
          python-version: "3.10"
      - uses: actions/setup-go@v7
        with:
          go-version: "1.27"
          cache: false
      - run: rustup update --no-self-update stable
      # A binary needs the glibc that it was linked against, or a later one.
      - name: Build and test the archive on Ubuntu 22.04
        if: runner.os == 'Linux'
        run: |
          docker run --rm -v "$PWD:/src" -v "$(rustc --print sysroot):/rust:ro" -v "$(go env GOROOT):/go:ro" -w /src ubuntu:22.04 bash -ec '
            apt-get update
            apt-get install --yes --no-install-recommends ca-certificates gcc git libc6-dev pkg-config
            git config --global safe.directory /src
            PATH="/rust/bin:/go/bin:$PATH" CARGO_TARGET_DIR=/target .ci/archive archive'
      - name: Build and test the archive
        if: runner.os != 'Linux'
        run: .ci/archive archive
      # The wheel comes later, so that its failure does not withhold the archive.
      - uses: actions/upload-artifact@v7
        with:
          name: archive-${{ matrix.os }}
          path: archive
          if-no-files-found: error
      - uses: PyO3/maturin-action@v1
        with:
          args: --release --locked --manifest-path analyzer/python/Cargo.toml --out wheel
          manylinux: "2_28"
      - name: Test the wheel
        run: |
          python -m pip install wheel/*.whl
          peerscope --version
          python -c 'import peerscope; assert peerscope.open("viewer/tests/app/two_leaders.jsonl").sql("from findings").fetchall()'
      - uses: actions/upload-artifact@v7
        with:
          name: wheel-${{ matrix.os }}
          path: wheel
          if-no-files-found: error

  draft:
    # It also runs if the build has failed on some platforms.
    if: ${{ !cancelled() && github.ref_type == 'tag' && needs.crates.result == 'success' }}
    needs: [crates, build]
    runs-on: ubuntu-24.04
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v8
        with:
          merge-multiple: true
      - run: |
          sha256sum peerscope* >SHA256SUMS
          touch notes
          for platform in {x86_64,aarch64}-{unknown-linux-gnu,apple-darwin} x86_64-pc-windows-msvc; do
            grep -qF "peerscope-$platform." SHA256SUMS || echo "There is no archive for $platform." >>notes
          done
          gh release create "$GITHUB_REF_NAME" --repo "$GITHUB_REPOSITORY" --draft --verify-tag --generate-notes \
            --notes "$(cat notes)" peerscope* SHA256SUMS
        env:
          GH_TOKEN: ${{ github.token }}
