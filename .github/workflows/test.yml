# Runs the commands of .ci/run in parallel jobs. The release workflow calls it before it publishes.
name: test
on:
  pull_request:
  push:
    branches: [main]
  workflow_call:
permissions:
  contents: read
jobs:
  make:
    name: make ${{ matrix.target }}
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    strategy:
      fail-fast: false
      matrix:
        target: [lint, test, test-long, e2e]
    steps:
      - uses: actions/checkout@v4
        with: {persist-credentials: false, fetch-depth: 0} # upgrade tests build earlier commits
      - uses: actions/setup-go@v5
        with: {go-version: "1.27"}
      - if: matrix.target != 'e2e'
        run: make ${{ matrix.target }}
      - if: matrix.target == 'e2e'
        uses: mamba-org/setup-micromamba@v2
      - if: matrix.target == 'e2e'
        name: Run make e2e as root, because the operator's tests create namespaces
        run: |
          sudo git config --system --add safe.directory "$PWD"
          sudo env "PATH=$PATH" make e2e
