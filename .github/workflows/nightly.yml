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
        with: {go-version: "1.27"}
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
        with: {go-version: "1.27"}
      - uses: mamba-org/setup-micromamba@v2
      - name: Run the suite as root, because some tests create namespaces
        if: matrix.suite != 'kubelet'
        run: |
          sudo git config --system --add safe.directory "$PWD"
          sudo env "PATH=$PATH" scripts/nightly ${{ matrix.suite }}
      # The node needs a volume, because containerd cannot keep images on an overlay. If it cannot start, the suite says why, and the job fails.
      - name: Run the suite on Debian 12
        if: matrix.suite == 'kubelet'
        run: |
          docker run --rm --init --privileged --cgroupns=host --volume /var/cache/hawser-node --volume "$PWD:$PWD" --workdir "$PWD" \
            --volume "$(command -v micromamba):/usr/local/bin/micromamba:ro" golang:1.27-bookworm sh -ec '
              apt-get update -qq
              apt-get install -y -qq python3-venv
              git config --system --add safe.directory "$PWD"
              scripts/nightly kubelet'
