name: Prepare
description: Adds what the Makefile expects of a Debian machine to the Rust image.

runs:
  using: composite
  steps:
    - shell: bash
      run: |
        git config --global --add safe.directory "$GITHUB_WORKSPACE"
        rustup component add clippy rustfmt
    - uses: mamba-org/setup-micromamba@v2
      with:
        init-shell: none
