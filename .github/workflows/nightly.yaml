name: Nightly

on:
  schedule:
    - cron: 17 1 * * *
  workflow_dispatch:
  workflow_call:

permissions:
  contents: read

jobs:
  list:
    runs-on: ubuntu-latest
    outputs:
      parts: ${{ steps.list.outputs.parts }}
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - id: list
        run: echo "parts=$(tests/nightly.sh list | jq --raw-input . | jq --compact-output --slurp .)" >>"$GITHUB_OUTPUT"

  part:
    needs: list
    strategy:
      fail-fast: false
      matrix:
        part: ${{ fromJSON(needs.list.outputs.parts) }}
    runs-on: ${{ vars.RUNNER || 'ubuntu-latest' }}
    timeout-minutes: 200
    container:
      image: rust:1.100-bookworm
      options: --privileged --init --shm-size=6g
      volumes:
        - /srv/cordboard-test-data:/data:ro
    env:
      PART: ${{ matrix.part }}
      # Each part builds what it needs here, and some also build an earlier release.
      PART_SECONDS_MAX: 10800
    steps:
      - uses: actions/checkout@v6
        with:
          # The upgrade tests check out earlier releases.
          fetch-depth: 0
          persist-credentials: false
      - uses: ./.github/actions/prepare
      - name: Name the data sets that this runner has
        run: if [ -f /data/variables ]; then cat /data/variables >>"$GITHUB_ENV"; fi
      - run: make nightly PARTS="$PART"
      - uses: actions/upload-artifact@v6
        if: always()
        with:
          name: nightly-${{ matrix.part }}
          path: target/nightly
