#!/usr/bin/env bash
# with-docker.sh COMMAND...: runs the command beside a new Docker engine, and ends with its exit code.
source "$(dirname "$0")/../kubernetes/common.sh"
scripts=$(dirname "$(realpath "$0")")
[ $# -gt 0 ] || { echo 'usage: with-docker.sh COMMAND...' >&2; exit 2; }
# As process 1 of its own namespaces. When it ends, the kernel ends all that it has started.
[ $$ = 1 ] || exec unshare --pid --kill-child --mount-proc --mount --net --uts --ipc "$0" "$@"
trap 'exit 130' INT TERM

run=$cache/docker-run
# The caller's settings could name another engine, or a collector of telemetry.
unset "${!DOCKER_@}" "${!COMPOSE_@}" "${!OTEL_@}"
export DOCKER_HOST=unix:///run/streambus-docker.sock DOCKER_CONFIG=$run/client OTEL_SDK_DISABLED=true
export PATH=$cache/docker/usr/bin:$cache/docker/usr/sbin:$PATH

# Nothing of the engine may reach the machine: its cgroups, its kernel's settings, its folders or its network.
isolate() {
  findmnt --submounts --raw --noheadings --output TARGET /sys | xargs -n 1 mount -o remount,bind,ro
  for path in /proc/sys /proc/sys/net; do mount --bind $path $path; done
  mount -o remount,bind,ro /proc/sys
  mkdir -p own/{etc/docker,run,var/lib} overlay
  echo '{}' >own/etc/docker/daemon.json
  echo 'nameserver 127.0.0.1' >own/etc/resolv.conf
  mount -t overlay -o lowerdir=/etc,upperdir=own/etc,workdir=overlay overlay /etc
  for path in /run /var/lib; do mount --bind "own$path" $path; done
  ip link set lo up
}

start_engine() {
  printf '%s\n' 'version = 2' \
    'disabled_plugins = ["io.containerd.internal.v1.opt", "io.containerd.snapshotter.v1.aufs",' \
    '  "io.containerd.grpc.v1.cri"]' >containerd.toml
  containerd --config containerd.toml >containerd.log 2>&1 &
  # With `container` set, dockerd loads no AppArmor profile into the kernel.
  container=tests dockerd --host "$DOCKER_HOST" --containerd /run/containerd/containerd.sock --storage-driver overlay2 \
    --add-runtime "rootless=$scripts/runc.sh" --default-runtime rootless --exec-opt native.cgroupdriver=cgroupfs \
    --dns 127.0.0.1 >dockerd.log 2>&1 &
  until docker version >/dev/null 2>&1; do
    [ $SECONDS -lt 60 ] || { echo "Docker hasn't started after a minute. See the logs in $run." >&2; exit 1; }
    sleep 0.2
  done
}

echo 'Starting Docker ...' >&2
rm -rf "$run"
mkdir -p "$DOCKER_CONFIG/cli-plugins"
ln -s "$cache/compose/bin/docker-compose" "$DOCKER_CONFIG/cli-plugins/"
cd "$run"
isolate
start_engine
docker load --quiet --input "$cache/images/streambus.tar" >/dev/null
cd "$OLDPWD"
"$@"
