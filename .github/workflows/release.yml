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
      - uses: actions/checkout@v5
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
    env:
      BUILD: >-
        cargo build --release --locked -p peerscope-analyzer -p peerscope-viewer &&
        cargo build --release --locked --manifest-path analyzer/mcp/Cargo.toml --target-dir target
    steps:
      - run: git config --global core.autocrlf false
      - uses: actions/checkout@v5
      - uses: actions/setup-python@v6
        with:
          python-version: "3.13"
      - run: rustup update --no-self-update stable
      # A binary needs the glibc that it was linked against, or a later one.
      - name: Build and test the programs on Ubuntu 22.04
        if: runner.os == 'Linux'
        run: |
          docker run --rm -v "$PWD:/src" -v "$(rustc --print sysroot):/rust:ro" -w /src -e BUILD ubuntu:22.04 bash -ec '
            apt-get update
            apt-get install --yes --no-install-recommends ca-certificates gcc libc6-dev pkg-config
            export PATH="/rust/bin:$PATH"
            bash -ec "$BUILD"
            .ci/smoke target/release
            chown -R --reference=. target'
      - name: Build the programs
        if: runner.os != 'Linux'
        run: bash -ec "$BUILD"
      - name: Archive and test the programs
        run: |
          name=peerscope-$(rustc --print host-tuple)
          mkdir dist "$name"
          cp README.md LICENSE-* "$name"
          if [ "$RUNNER_OS" = Windows ]; then
            cp target/release/peerscope{,-viewer,-mcp}.exe "$name"
            7z a "dist/$name.zip" "$name"
          else
            cp target/release/peerscope{,-viewer,-mcp} "$name"
            tar -czf "dist/$name.tar.gz" "$name"
          fi
          .ci/smoke "$name"
      - uses: PyO3/maturin-action@v1
        with:
          args: --release --locked --manifest-path analyzer/python/Cargo.toml --out dist
          manylinux: "2_28"
      - name: Test the wheel
        run: |
          python -m pip install dist/*.whl
          peerscope --version
          python -c 'import peerscope; assert peerscope.open("viewer/tests/app/two_leaders.jsonl").sql("from findings").fetchall()'
      - uses: actions/upload-artifact@v6
        with:
          name: ${{ matrix.os }}
          path: dist
          if-no-files-found: error

  draft:
    if: github.ref_type == 'tag'
    needs: [crates, build]
    runs-on: ubuntu-24.04
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v7
        with:
          merge-multiple: true
      - run: |
          sha256sum peerscope* >SHA256SUMS
          gh release create "$GITHUB_REF_NAME" --repo "$GITHUB_REPOSITORY" --draft --verify-tag --generate-notes peerscope* SHA256SUMS
        env:
          GH_TOKEN: ${{ github.token }}
