#!/usr/bin/env bash
# make test: builds once, checks style, runs every test. One target folder, one profile, so that nothing is built twice.
set -euo pipefail
cd "$(dirname "$0")/.."
cargo fmt --all --check
cargo clippy --workspace --all-targets --locked -- -D warnings
cargo deny --config .config/deny.toml check licenses bans sources
k8s/python.sh -m ruff check --config k8s/ruff.toml k8s tests/robot tests/servers
k8s/python.sh -m ruff format --check --config k8s/ruff.toml k8s tests/robot tests/servers
k8s/python.sh -m mypy --strict --cache-dir target/mypy k8s
k8s/python.sh k8s/manifests.py
promtool test rules k8s/alerts.test.yaml
# The desk's pages, and the phone in them with gateways that say what a test says.
npm --prefix tests/browser run --silent lint
npm --prefix tests/browser run --silent bundle
npm --prefix tests/browser test --silent
# The binaries that tests start as real processes; with the tests, so that both have the same features and nothing is
# built twice.
cargo build --workspace --bins --tests --locked
cargo nextest run --workspace --locked
cargo test --workspace --doc --locked
