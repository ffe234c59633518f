# Runs each nightly suite in a job of its own.
name: nightly
on:
  schedule:
    - cron: "17 1 * * *"
  workflow_dispatch:
permissions:
  contents: read
jobs:
  list:
    runs-on: ubuntu-24.04
    outputs:
      suites: ${{ steps.list.outputs.suites }}
    steps:
      - uses: actions/checkout@v4
        with: {persist-credentials: false}
      - uses: actions/setup-go@v5
        with: {go-version: "1.26"}
      - id: list
        run: echo "suites=$(scripts/nightly --list | jq -Rnc '[inputs]')" >>"$GITHUB_OUTPUT"
  suite:
    name: ${{ matrix.suite }}
    needs: list
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    strategy:
      fail-fast: false
      matrix:
        suite: ${{ fromJSON(needs.list.outputs.suites) }}
    steps:
      - uses: actions/checkout@v4
        with: {persist-credentials: false, fetch-depth: 0} # upgrade tests build earlier commits
      - uses: actions/setup-go@v5
        with: {go-version: "1.26"}
      - uses: mamba-org/setup-micromamba@v2
      - name: Run the suite as root, because some tests create namespaces
        run: |
          sudo git config --system --add safe.directory "$PWD"
          sudo env "PATH=$PATH" scripts/nightly ${{ matrix.suite }}
