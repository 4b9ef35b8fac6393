#!/bin/sh
# Boots a host with a real systemd, and prints the process id of that systemd. Ends with the host.
# Run it in new mount and cgroup namespaces. Arguments: its disk, its name, node, npm's folder, the
# archive of Debian.
set -eu
disk=$1 name=$2
tar -C "$disk" -xf "$5"
mkdir -p "$disk/var/lib/root-home" "$disk/usr/local/lib/npm"
ln -s ../lib/npm/bin/npm-cli.js "$disk/usr/local/bin/npm"
echo "$name" >"$disk/etc/hostname"
: >"$disk/etc/fstab"

# Each systemd needs a cgroup tree of its own.
mount -t tmpfs tmpfs /sys/fs/cgroup
mount -t cgroup2 cgroup2 /sys/fs/cgroup
group=$(mktemp -d /sys/fs/cgroup/quorate-proof-XXXXXX)
trap 'find "$group" -depth -type d -delete' EXIT
(
  echo 0 >"$group/cgroup.procs"
  SYSTEMD_NSPAWN_UNIFIED_HIERARCHY=1 exec systemd-nspawn --quiet --boot --directory="$disk" \
    --machine="${disk##*/}" --hostname="$name" --register=no --keep-unit --console=passive \
    --link-journal=no --resolv-conf=off --timezone=off --network-namespace-path="/run/netns/$name" \
    --bind-ro="$3:/usr/local/bin/node" --bind-ro="$4:/usr/local/lib/npm"
) >&2 &
nspawn=$!
until init=$(cat "$group"/payload/init.scope/cgroup.procs 2>/dev/null | head -n 1) &&
  nsenter --target "$init" --all systemctl is-active --quiet multi-user.target 2>/dev/null; do
  kill -0 $nspawn
  sleep 0.1
done
echo "$init"
wait $nspawn
