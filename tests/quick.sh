#!/usr/bin/env bash
# `make quick`: lints and tests the packages in which the working tree differs from a commit (default: HEAD).
# It does not test the packages that depend on them, and it runs an end-to-end test only if that test's file has changed.
set -euo pipefail
cd "$(dirname "$0")/.."
base=${1:-HEAD}
git rev-parse --quiet --verify "$base^{commit}" >/dev/null || { echo "BASE is not a commit: $base" >&2; exit 2; }
mapfile -d '' changed < <(git diff -z --name-only --no-renames "$base" --; git ls-files -z --others --exclude-standard)
if [ ${#changed[@]} = 0 ]; then
    echo "Nothing differs from $base. To include commits, name an earlier one: make quick BASE=HEAD~1"
    exit 0
fi

declare -A packages=() checks=()
e2e_filter="none()"
unchecked=()

# Selects the package whose folder contains the file.
select_package_of() {
    local folder
    folder=$(dirname "$1")
    while [ "$folder" != . ] && [ ! -f "$folder/Cargo.toml" ]; do folder=$(dirname "$folder"); done
    if [ "$folder" = . ]; then
        unchecked+=("$1")
    else
        packages[$(sed -n '/^name = /{s/.*"\(.*\)"/\1/p;q}' "$folder/Cargo.toml")]=1
    fi
}

for file in "${changed[@]}"; do
    case $file in
        # The first match wins.
        Cargo.toml | Cargo.lock | */Cargo.toml | .config/deny.toml)
            checks[dependencies]=1 packages[tests]=1
            [[ $file != */Cargo.toml ]] || select_package_of "$file"
            ;;
        k8s/image/*) select_package_of "$file" ;;
        tests/nightly.sh | tests/failed_tests.py | Makefile) checks[python]=1 ;;
        k8s/*.md | tests/README.md | tests/*.sh | tests/sipp/* | tests/load/*.xml | tests/fixtures/*) unchecked+=("$file") ;;
        k8s/* | docs/guides/sres/production.md) checks[python]=1 checks[chart]=1 ;;
        # This checks the links, but not the examples.
        docs/*) packages[manual]=1 unchecked+=("$file") ;;
        nodes/whisper/* | tests/clients/* | tests/llama/* | tests/openapi/* | tests/robot/* | tests/servers/* | tests/speech/*) checks[python]=1 ;;
        tests/browser/*) checks[javascript]=1 ;;
        nodes/desk/pages/* | nodes/desk/bundle/* | nodes/desk/tools/* | nodes/desk/*.json) checks[javascript]=1 packages[desk]=1 ;;
        proto/cordboard/* | proto/codegen/*) packages[proto]=1 packages[api-types]=1 packages[core-types]=1 checks[javascript]=1 ;;
        tests/tests/e2e/*.rs)
            # A folder's mod.rs selects the whole folder, and any other file selects its own module.
            module=${file#tests/tests/e2e/}
            module=${module%.rs}
            module=${module%/mod}
            e2e_filter+=" or test(/^${module//\//::}::/)" packages[tests]=1
            ;;
        # The integration tests of the replicas need the whole node.
        nodes/core/node/*) packages[node]=1 packages[node-server]=1 ;;
        *) select_package_of "$file" ;;
    esac
done

[ ${#unchecked[@]} = 0 ] || printf 'Only make test checks %s\n' "${unchecked[@]}"
[ $((${#packages[@]} + ${#checks[@]})) -gt 0 ] || exit 0

source tests/steps.sh
step "install tools" tests/packages.sh
[ -z "${checks[dependencies]:-}" ] || step "licences and sources" check_dependencies
[ -z "${checks[python]:-}" ] || step "Python lints" check_python
[ -z "${checks[chart]:-}" ] || step "Helm chart and alert rules" check_chart
[ -z "${checks[javascript]:-}" ] || step "JavaScript lints" lint_javascript
[ -z "${checks[javascript]:-}" ] || step "JavaScript tests" test_javascript
[ ${#packages[@]} -gt 0 ] || exit 0

echo "Changed packages: ${!packages[*]}"
names=("${!packages[@]}")
selection=("${names[@]/#/--package=}")
step "rustfmt" cargo fmt --check "${selection[@]}"
selection+=(--package=dev-features)
if [ "$e2e_filter" != "none()" ]; then
    step "build programs" tests/cargo.sh build --locked -p dev-features -p cordboard -p cordctl
fi
step "build and clippy" build_and_lint "${selection[@]}"
filter="not binary(e2e) or $e2e_filter"
step "run tests" with_files_in_memory tests/cargo.sh nextest run --profile quick --locked "${selection[@]}" --tests --no-tests=pass -E "$filter"
