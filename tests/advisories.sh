#!/usr/bin/env bash
# advisories.sh [DIR]: checks the dependencies against the RustSec advisory database, which it downloads.
# DIR is a local copy of the database to use instead: a clone, a bare mirror or an unpacked archive.
set -euo pipefail
copy=${1:+$(realpath -m -- "$1")}
cd "$(dirname "$0")/.."
deny=$(tests/tool.sh cargo-deny)
[ -n "$copy" ] || exec "$deny" check --config .config/deny.toml advisories

scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT
# cargo-deny derives this name from the database's URL.
database=$scratch/advisory-db-3157b0e258782691
mkdir -p "$database/.git"
if [ -d "$copy/crates" ]; then
    cp -R "$copy/crates" "$database/"
elif [ -f "$copy/HEAD" ]; then
    git --git-dir="$copy" archive HEAD crates | tar --extract --directory "$database"
fi

# An empty database would let every dependency pass.
newest=$({ grep -rhE '^date = "' "$database" || true; } | cut -d'"' -f2 | sort | tail -n 1)
if [ -z "$newest" ]; then
    echo "error: $copy has no advisories; ADVISORY_DB must be a copy of https://github.com/RustSec/advisory-db" >&2
    exit 2
fi
echo "Using the advisories in $copy. The newest is from $newest."
if [[ $newest < $(date -d '30 days ago' +%F) ]]; then
    echo "error: the copy is over 30 days old, so it lacks recent advisories; update it" >&2
    exit 2
fi

# cargo-deny takes the age of the database from this file.
touch "$database/.git/FETCH_HEAD"
sed "s|^\[advisories\]|&\ndb-path = \"$scratch\"|" .config/deny.toml >"$scratch/deny.toml"
# --offline also stops Cargo from downloading the crates' manifests.
cargo fetch --locked --quiet
"$deny" --offline check --config "$scratch/deny.toml" advisories
