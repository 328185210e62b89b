name: Test

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

concurrency:
  group: test-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  test:
    runs-on: ${{ vars.RUNNER || 'ubuntu-latest' }}
    timeout-minutes: 90
    container:
      image: rust:1.100-bookworm
      # The tests create network namespaces, and keep their files in memory.
      options: --privileged --init --shm-size=6g
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: ./.github/actions/prepare
      - uses: actions/cache@v5
        with:
          path: ~/.cache/cordboard
          key: crates-${{ hashFiles('Cargo.lock', 'Cargo.toml') }}
          restore-keys: crates-
      - run: .ci/run
      - uses: actions/upload-artifact@v6
        if: failure()
        with:
          name: test-reports
          path: target/timings
