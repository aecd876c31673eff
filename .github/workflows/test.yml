# Runs .ci/run on Linux, and searches the sample lab on macOS.
name: Test

on:
  push:
    branches: [main]
  pull_request:
  workflow_dispatch:

permissions:
  contents: read

defaults:
  run:
    shell: bash

jobs:
  linux:
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v7
      # .ci/run installs its other tools with it.
      - uses: mamba-org/setup-micromamba@v3
      - run: rustup update --no-self-update stable
      - run: .ci/run

  macos:
    runs-on: macos-15
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-go@v7
        with:
          go-version: stable
          cache: false
      - run: rustup update --no-self-update stable
      - run: cargo install --locked --path analyzer
      - name: Search the correct lab
        working-directory: samples/go-lab
        run: peerscope search --seed 1 -- make raft1
      - name: Find a bug in the lab
        working-directory: samples/go-lab
        run: |
          status=0
          LAB_BUG=relock peerscope search --seed 1 --until-failure -- make raft1 | tee "$RUNNER_TEMP/report" || status=$?
          test "$status" = 1
          grep -q self-deadlock "$RUNNER_TEMP/report"
      - run: cargo test -p peerscope-analyzer --features testing --test platforms
