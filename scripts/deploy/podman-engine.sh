#!/bin/bash
# Serves Docker's API with podman, until it is killed. podman.ts runs it in new namespaces.
# Arguments: its folder, the base image's name, the archive of Debian, node.
set -euo pipefail
folder=$1 image=$2 debian=$3 node=$4
cd "$folder"

npm=$(dirname "$(dirname "$(readlink -f "$(command -v npm)")")")
mkdir -p usr/local/{bin,lib}
cp -L "$node" usr/local/bin/node
cp -rL "$npm" usr/local/lib/npm
rm -f usr/local/lib/npm/npmrc
ln -s ../lib/npm/bin/npm-cli.js usr/local/bin/npm
cp "$debian" base.tar
tar --mode=a+rX -rf base.tar ./usr/local/bin/{node,npm} ./usr/local/lib/npm

# podman must see neither the machine's name servers nor the state of its own podman.
ip link set lo up
touch empty
[ ! -e /etc/resolv.conf ] || mount --bind empty /etc/resolv.conf
for path in /run /dev/shm /var/lib /var/cache /sys/fs/cgroup; do mount -t tmpfs tmpfs $path; done
for kind in $(cut -d: -f2 /proc/self/cgroup); do
  mkdir "/sys/fs/cgroup/${kind#name=}"
  mount -t cgroup -o "${kind/name=/none,name=}" cgroup "/sys/fs/cgroup/${kind#name=}"
done

cat >storage.conf <<END
[storage]
driver = "overlay"
graphroot = "$folder/storage"
runroot = "/run/storage"
END
files=$(ulimit -Hn) processes=$(ulimit -Hu | sed s/unlimited/-1/)
cat >containers.conf <<END
[containers]
default_ulimits = ["nofile=$files:$files", "nproc=$processes:$processes"]
log_driver = "k8s-file"
[network]
network_backend = "netavark"
network_config_dir = "$folder/networks"
[engine]
runtime = "crun"
cgroup_manager = "cgroupfs"
events_logger = "file"
pull_policy = "never"
END
export TMPDIR=$folder CONTAINERS_CONF=$folder/containers.conf \
  CONTAINERS_STORAGE_CONF=$folder/storage.conf CONTAINERS_REGISTRIES_CONF=$folder/empty

podman import -q -c 'ENV PATH=/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin' \
  -c 'ENV npm_config_offline=true' -c 'ENV npm_config_update_notifier=false' \
  -c 'CMD ["node"]' base.tar "$image"
rm -r base.tar usr
# A machine that allows no containers fails here, before any file of ours is involved.
podman run --rm "$image" node --version
# This shell stays, to reap the orphans of the namespace.
podman system service --time=0 "unix://$folder/socket" &
wait $!
