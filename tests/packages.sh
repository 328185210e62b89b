#!/usr/bin/env bash
# Installs any missing Debian packages and tools that the tests need, such as real SIP peers.
set -euo pipefail
missing=()
# In addition to SIP peers, the tests need a TTS engine and tools that inject network, disk and clock faults.
wanted=(sipp:sip-tester baresip:baresip-core promtool:prometheus gcc:gcc ip:iproute2 nft:nftables fiu-run:fiu-utils
    faketime:faketime espeak-ng:espeak-ng turnserver:coturn curl:curl jq:jq sqlite3:sqlite3
    chromium-headless-shell:chromium-headless-shell)
# multimon-ng tries to read DTMF from call recordings, and SoX applies the codecs of mobile phones.
wanted+=(multimon-ng:multimon-ng sox:sox)
# `cordctl doctor` must recognise a connection pooler in transaction mode.
wanted+=(/usr/sbin/pgbouncer:pgbouncer)
# The replication benchmark compares Cordboard with etcd.
[ "${1:-}" = etcd ] && wanted+=(etcd:etcd-server etcdctl:etcd-client)
# The media benchmark compares Cordboard with rtpengine.
[ "${1:-}" = rtpengine ] && wanted+=(rtpengine:rtpengine-daemon)
# The reference centre has an SBC, a DNS server and a connection pooler, and freezes file systems of its own.
[ "${1:-}" = reference-centre ] && wanted+=(kamailio:kamailio rtpengine:rtpengine-daemon dnsmasq:dnsmasq-base
    pgbouncer:pgbouncer mkfs.ext4:e2fsprogs)
# Linphone is a second softphone. It is optional because it has many desktop dependencies.
[ "${1:-}" = linphone ] && wanted+=(linphonec:linphone-cli)
# FFmpeg checks that other players can decode call recordings.
[ "${1:-}" = ffmpeg ] && wanted+=(ffmpeg:ffmpeg)
# The benchmark of audio quality builds PESQ, which is written in C, and its phones use FFmpeg's codecs.
[ "${1:-}" = audio-quality ] && wanted+=(rtpengine:rtpengine-daemon ffmpeg:ffmpeg)
# Firefox is the second browser in which an agent logs in and takes a call. Its Web Audio needs a sound server.
[ "${1:-}" = firefox ] && wanted+=(firefox-esr:firefox-esr pulseaudio:pulseaudio)
# libFuzzer is written in C++.
[ "${1:-}" = fuzz ] && wanted+=(g++:g++)
# The Kubernetes test needs a container runtime, an image registry and related tools.
[ "${1:-}" = kubernetes ] && wanted+=(containerd:containerd docker-registry:docker-registry iptables:iptables
    openssl:openssl skopeo:skopeo)
# `make release` needs none of the test tools.
[ "${1:-}" = release ] && wanted=(dpkg-shlibdeps:dpkg-dev skopeo:skopeo)
for pair in "${wanted[@]}"; do
    command -v "${pair%%:*}" >/dev/null || missing+=("${pair##*:}")
done
# Recorded voices show how much speech the removal of DTMF mutes by mistake, and speak in the recording benchmarks.
if [ "${1:-}" = speech ]; then
    for package in asterisk-core-sounds-fr-wav asterisk-core-sounds-ru-wav codec2-examples; do
        dpkg -s "$package" >/dev/null 2>&1 || missing+=("$package")
    done
fi
# A generated Java client is compiled against these libraries.
if [ "${1:-}" = java ]; then
    command -v javac >/dev/null || missing+=(default-jdk-headless)
    for package in libjackson2-databind-java libjakarta-annotation-api-java libhttpmime-java; do
        dpkg -s "$package" >/dev/null 2>&1 || missing+=("$package")
    done
fi
if [ "${1:-}" = audio-quality ]; then
    for package in asterisk-core-sounds-{en,fr,it}-wav codec2-examples libopus0 python3-dev; do
        dpkg -s "$package" >/dev/null 2>&1 || missing+=("$package")
    done
fi
if [ "${1:-}" = reference-centre ]; then
    dpkg -s kamailio-tls-modules >/dev/null 2>&1 || missing+=(kamailio-tls-modules)
fi
# k8s/python.sh needs venv to create its virtual environment.
python3 -c "import ensurepip, venv" 2>/dev/null || missing+=(python3-venv)
# The history tests start private PostgreSQL servers. Debian keeps the server's programs outside PATH.
if [ "${1:-}" != release ] && ! compgen -G '/usr/lib/postgresql/*/bin/initdb' >/dev/null; then
    missing+=(postgresql)
fi
# The e-mail tests start private instances of Dovecot and Postfix.
if [ "${1:-}" != release ]; then
    [ -x /usr/lib/dovecot/imap ] || missing+=(dovecot-imapd)
    [ -x /usr/lib/dovecot/lmtp ] || missing+=(dovecot-lmtpd)
    [ -x /usr/lib/postfix/sbin/master ] || missing+=(postfix)
fi
if [ ${#missing[@]} -gt 0 ]; then
    sudo=""
    [ "$(id -u)" = 0 ] || sudo=sudo
    export DEBIAN_FRONTEND=noninteractive
    if [[ " ${missing[*]} " = *" postgresql "* ]]; then
        # Without this setting, the package would create a system-wide server and start it.
        $sudo mkdir -p /etc/postgresql-common/createcluster.d
        echo 'create_main_cluster = false' | $sudo tee /etc/postgresql-common/createcluster.d/cordboard-tests.conf >/dev/null
    fi
    if [[ " ${missing[*]} " = *" postfix "* ]]; then
        # Postfix starts no system-wide server without a configuration.
        echo 'postfix postfix/main_mailer_type select No configuration' | $sudo debconf-set-selections
    fi
    if [[ " ${missing[*]} " = *" dovecot-"* ]] && [ ! -e /usr/lib/dovecot ]; then
        # The same goes for Dovecot under sysvinit, and under systemd if its units are masked.
        echo 'ENABLED=0' | $sudo tee /etc/default/dovecot >/dev/null
        $sudo mkdir -p /etc/systemd/system
        $sudo ln -sf /dev/null /etc/systemd/system/dovecot.service
        $sudo ln -sf /dev/null /etc/systemd/system/dovecot.socket
    fi
    if [ "${1:-}" = reference-centre ]; then
        # These packages would start system-wide servers. The policy forbids that during this installation.
        if [ ! -e /usr/sbin/policy-rc.d ]; then
            trap '$sudo rm -f /usr/sbin/policy-rc.d' EXIT
            printf '#!/bin/sh\nexit 101\n' | $sudo install -m 755 /dev/stdin /usr/sbin/policy-rc.d
        fi
        # Masked units do not start at the next boot either.
        $sudo mkdir -p /etc/systemd/system
        for package in kamailio rtpengine-daemon pgbouncer; do
            [[ " ${missing[*]} " != *" $package "* ]] || $sudo ln -sf /dev/null "/etc/systemd/system/$package.service"
        done
    fi
    $sudo apt-get update -qq
    $sudo apt-get install -y -qq --no-install-recommends -o Dpkg::Options::=--force-confold "${missing[@]}" >/dev/null
fi
[ "${1:-}" != release ] || exit 0
if ! cargo nextest --version >/dev/null 2>&1; then
    nextest=$("$(dirname "$0")/tool.sh" cargo-nextest)
    mkdir -p "${CARGO_HOME:-$HOME/.cargo}/bin"
    ln --symbolic --force "$nextest" "${CARGO_HOME:-$HOME/.cargo}/bin/"
fi
# Debian's Node.js is too old.
if ! node --eval 'process.exit(parseInt(process.versions.node) >= 26 ? 0 : 1)' 2>/dev/null; then
    node=$("$(dirname "$0")/node.sh")
    mkdir -p "${CARGO_HOME:-$HOME/.cargo}/bin"
    ln --symbolic --force "$node" "${node%/*}/npm" "${CARGO_HOME:-$HOME/.cargo}/bin/"
    hash -r
fi
# Install the npm packages of the browser tests and of the web application.
for folder in "$(dirname "$0")"/{browser,../nodes/desk}; do
    if ! cmp -s "$folder/package-lock.json" "$folder/node_modules/installed.json"; then
        npm ci --prefix "$folder" --silent --no-audit --no-fund
        cp "$folder/package-lock.json" "$folder/node_modules/installed.json"
    fi
done
