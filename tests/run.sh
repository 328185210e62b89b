#!/usr/bin/env bash
# `make test`: installs the tools, then runs every lint and every test, and prints the time of each step.
set -euo pipefail
cd "$(dirname "$0")/.."
source tests/steps.sh

# The benchmarks are the package load-tests and the examples of the other packages. `make nightly` lints them.
TESTED_PACKAGES=(--workspace --exclude load-tests)

install_tools() {
    tests/packages.sh
    # Otherwise the first test that needs one of these Python environments would spend its timeout on pip.
    k8s/python.sh --version
    tests/python.sh clients
    tests/python.sh robot
    tests/python.sh scim
    tests/python.sh servers
}

check_everything_but_rust() {
    step "install tools (beside the build)" install_tools
    step "licences and sources" check_dependencies
    step "Python lints" check_python
    step "Helm chart and alert rules" check_chart
    step "JavaScript lints and tests" check_javascript
}

step "rustfmt" cargo fmt --all --check
# The build needs a linker, and none of the other tools.
command -v cc >/dev/null || step "install a C compiler" tests/packages.sh
# Installing and linting leave a core idle, so they run beside the build. Their output follows the build's.
check_everything_but_rust 2>&1 | (
    trap cat EXIT
    step "build and clippy" build_and_lint "${TESTED_PACKAGES[@]}" </dev/null
)
# shared-cluster hosts the cluster in which end-to-end tests lease their tenants.
step "run tests" "${CARGO_TARGET_DIR:-target}/debug/shared-cluster" \
    tests/cargo.sh nextest run "${TESTED_PACKAGES[@]}" --tests --locked
