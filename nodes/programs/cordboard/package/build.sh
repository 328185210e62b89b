#!/usr/bin/env bash
# Builds a Debian package with systemd units, man pages and completions. Usage: build.sh [BINARIES [OUTPUT [VERSION]]]
# The defaults are target/release, target/package and the binaries' version. Paths are relative to the repository.
set -euo pipefail
umask 022
cd "$(dirname "$0")/../../../.."
from=nodes/programs/cordboard/package
binaries=${1:-${CARGO_TARGET_DIR:-target}/release}
out=${2:-${CARGO_TARGET_DIR:-target}/package}
programs=(cordboard cordctl)
export SOURCE_DATE_EPOCH
SOURCE_DATE_EPOCH=$(git log -1 --format=%ct 2>/dev/null || date +%s)

# dpkg-shlibdeps determines the shared libraries, and their versions, that the programs need.
if ! command -v dpkg-shlibdeps >/dev/null; then
    sudo=""
    [ "$(id -u)" = 0 ] || sudo=sudo
    $sudo apt-get update -qq
    DEBIAN_FRONTEND=noninteractive $sudo apt-get install -y -qq --no-install-recommends dpkg-dev >/dev/null
fi

rm -rf "$out"/{root,debian} "$out"/cordboard_*.deb
root=$out/root
docs=$root/usr/share/doc/cordboard
mkdir -p "$root"/{DEBIAN,usr/bin,usr/share/man/man1} "$docs"

for program in "${programs[@]}"; do
    # Remove debug information, but keep function names for backtraces.
    strip --strip-debug -o "$root/usr/bin/$program" "$binaries/$program"
    chmod 755 "$root/usr/bin/$program"
    "$binaries/$program" man "$root/usr/share/man/man1"
    for place in bash:bash-completion/completions/$program zsh:zsh/vendor-completions/_$program \
        fish:fish/vendor_completions.d/$program.fish; do
        mkdir -p "$root/usr/share/$(dirname "${place#*:}")"
        "$binaries/$program" completion "${place%%:*}" >"$root/usr/share/${place#*:}"
    done
done
gzip -9n "$root"/usr/share/man/man1/*

for unit in $from/*.service; do install -Dm644 "$unit" -t "$root/usr/lib/systemd/system"; done
for settings in $from/*.env; do install -Dm644 "$settings" -t "$root/etc/cordboard"; done
# The local speech engine's own code. cordboard-install-whisper downloads its runtime and its models.
engine=$root/usr/lib/cordboard/whisper
install -Dm644 nodes/whisper/{*.py,requirements.txt} -t "$engine"
rm "$engine"/*_test.py
install -m755 nodes/whisper/run.sh "$engine"
install -Dm755 $from/cordboard-install-whisper -t "$root/usr/sbin"
install -Dm644 $from/sysusers.conf "$root/usr/lib/sysusers.d/cordboard.conf"
install -Dm644 $from/tmpfiles.conf "$root/usr/lib/tmpfiles.d/cordboard.conf"
install -m755 $from/{postinst,prerm,postrm} "$root/DEBIAN"
(cd "$root" && find etc -type f -printf '/%p\n' | sort) >"$root/DEBIAN/conffiles"

version=${3:-$("$binaries/cordboard" --version | cut -d' ' -f2)}
${IMAGE_BUILDER:-cargo run -q --release --locked -p image --} --legal-files "$docs" "$version"
# Minimal Debian systems keep only the file named copyright, so the notices are part of it.
{
    printf 'Cordboard is under the Apache License 2.0: /usr/share/common-licenses/Apache-2.0\n'
    printf 'The built-in voice prompts have their own licences: see voices.md in this directory\n\n'
    cat "$docs/third-party-notices.txt"
} >"$docs/copyright"
rm "$docs/third-party-notices.txt"
install -m644 gateway/speech/voices/NOTICE.md "$docs/voices.md"

# dpkg-shlibdeps requires the control file of a source package.
mkdir -p "$out/debian"
printf 'Source: cordboard\n\nPackage: cordboard\nArchitecture: any\n' >"$out/debian/control"
needs=$(cd "$out" && dpkg-shlibdeps -O root/usr/bin/* 2>/dev/null | sed 's/^shlibs:Depends=//')
architecture=$(dpkg --print-architecture)
cat >"$root/DEBIAN/control" <<CONTROL
Package: cordboard
Version: $version
Architecture: $architecture
Maintainer: ${DEBFULLNAME:-Cordboard} <${DEBEMAIL:-cordboard@localhost}>
Section: comm
Priority: optional
Depends: $needs, systemd | systemd-standalone-sysusers, systemd | systemd-standalone-tmpfiles
Recommends: ca-certificates
Suggests: python3-venv
Installed-Size: $(du -sk --exclude=DEBIAN "$root" | cut -f1)
Description: highly available SIP contact centre with ACD, IVR and voicemail
 Cordboard answers SIP calls, plays IVR menus, queues callers, routes them to
 agents and writes call detail records (CDRs). Call state is replicated with
 Raft for failover. This package contains the server (cordboard) and the
 command-line client (cordctl). The command cordboard-install-whisper adds local
 speech recognition and text-to-speech.
CONTROL
(cd "$root" && find etc usr -type f -print0 | sort -z | xargs -0 md5sum) >"$root/DEBIAN/md5sums"

package=$out/cordboard_${version}_$architecture.deb
dpkg-deb --root-owner-group --build "$root" "$package" >/dev/null
rm -r "$root" "$out/debian"
echo "$package: sudo apt install $(realpath "$package")"
