# Runs a command as the first process of a new PID namespace, so that all its descendants end with it. The caller has
# made new mount and network namespaces, so nothing here changes the host.
set -euo pipefail
ip link set lo up
mount -t tmpfs -o mode=755 reference-centre /run
mount -t tmpfs reference-centre /dev/shm
mkdir -p /run/centre/disks
mkdir -m 1777 /run/centre/tmp
export TMPDIR=/run/centre/tmp
unset {http,https,all}_proxy {HTTP,HTTPS,ALL}_PROXY "${!AWS_@}" "${!CORDBOARD_@}" "${!CORDCTL_@}" "${!PG@}"

# The host's resolv.conf can be a link into /run, which is now empty.
resolver=$(readlink --canonicalize-missing /etc/resolv.conf)
[[ $resolver != /run/* ]] || install -D /dev/null "$resolver"
touch /run/centre/resolv.conf
mount --bind /run/centre/resolv.conf "$resolver"

# A process that waits for a frozen disk cannot be killed. This guard thaws the disks when the script ends in any way.
thaw_at_end_of_input() {
    trap '' INT TERM HUP
    read -r _ || true
    for disk in /run/centre/disks/*/; do
        [ ! -d "$disk/lost+found" ] || fsfreeze --unfreeze "$disk" 2>/dev/null || true
    done
}
exec 9> >(thaw_at_end_of_input)

trap 'exit 130' INT TERM
setpriv --pdeathsig KILL unshare --pid --fork --kill-child "$@" 9>&- &
wait $!
