name: Release

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

jobs:
  nightly:
    uses: ./.github/workflows/nightly.yaml

  build:
    needs: nightly
    runs-on: ${{ vars.RUNNER || 'ubuntu-latest' }}
    timeout-minutes: 200
    container:
      image: rust:1.100-bookworm
      options: --privileged --init --shm-size=6g
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: ./.github/actions/prepare
      - run: make test
      - uses: actions/download-artifact@v7
        with:
          pattern: nightly-*
          merge-multiple: true
          path: target/nightly
      - name: Build the release, and push it if a registry is set
        run: make release VERSION="${GITHUB_REF_NAME#v}" REGISTRY="$RELEASE_REGISTRY"
        env:
          RELEASE_REGISTRY: ${{ vars.REGISTRY }}
          REGISTRY_USER: ${{ secrets.REGISTRY_USER }}
          REGISTRY_PASSWORD: ${{ secrets.REGISTRY_PASSWORD }}
      - uses: actions/upload-artifact@v6
        with:
          name: release
          path: target/dist/*/*

  # Only this job can write to the repository, and it runs none of the dependencies' code.
  publish:
    needs: build
    runs-on: ubuntu-latest
    permissions:
      contents: write
      id-token: write
      attestations: write
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: actions/download-artifact@v7
        with:
          name: release
          path: dist
      - uses: actions/attest-build-provenance@v3
        with:
          subject-path: dist/*/*
      - name: Create a draft with the changelog's newest section
        run: |
          awk '/^## /{ section++; next } section == 1' CHANGELOG.md |
            sed "s|](docs/|]($GITHUB_SERVER_URL/$GITHUB_REPOSITORY/blob/$GITHUB_REF_NAME/docs/|g" >notes.md
          gh release create "$GITHUB_REF_NAME" --draft --verify-tag --notes-file notes.md dist/*/*
        env:
          GH_TOKEN: ${{ github.token }}
