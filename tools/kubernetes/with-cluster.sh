#!/usr/bin/env bash
# with-cluster.sh COMMAND...: runs the command beside a new Kubernetes, and ends with its exit code.
source "$(dirname "$0")/common.sh"
scripts=$(dirname "$(realpath "$0")")
[ $# -gt 0 ] || { echo 'usage: with-cluster.sh COMMAND...' >&2; exit 2; }
# As process 1 of its own namespaces. When it ends, the kernel ends all that it has started.
[ $$ = 1 ] || exec unshare --pid --kill-child --mount-proc --mount --net --uts --ipc "$0" "$@"
trap 'exit 130' INT TERM

run=$cache/run
address=10.201.0.1
export KUBECONFIG=$run/kubeconfig KUBECACHEDIR=$run/kubectl

background() {
  "$@" >"$run/$1.log" 2>&1 &
  echo $! >"$run/$1.pid"
}

patiently() {
  local deadline=$((SECONDS + 120))
  until "$@" >/dev/null 2>&1; do
    [ $SECONDS -lt $deadline ] || { echo "\`$*\` still fails after two minutes. See the logs in $run." >&2; exit 1; }
    sleep 0.2
  done
}

# Nothing of the cluster may reach the machine: its cgroups, its kernel's settings, its folders or its network.
isolate() {
  findmnt --submounts --raw --noheadings --output TARGET /sys | xargs -n 1 mount -o remount,bind,ro
  for path in /proc/sys /proc/sys/net; do mount --bind $path $path; done
  mount -o remount,bind,ro /proc/sys
  # The kubelet insists on these values, and is content with files that have them.
  while read -r setting value; do
    [ -e "/proc/sys/$setting" ] || continue
    install -D <(echo "$value") "sysctl/$setting"
    mount --bind "sysctl/$setting" "/proc/sys/$setting"
  done <<END
kernel/keys/root_maxbytes 25000000
kernel/keys/root_maxkeys 1000000
kernel/panic 10
kernel/panic_on_oops 1
vm/overcommit_memory 1
vm/panic_on_oom 0
END
  for path in /run /var/lib /var/log; do
    mkdir -p "own$path"
    mount --bind "own$path" $path
  done
  printf '%s\n' "nameserver $address" 'search cluster.local' 'options ndots:5' >resolv.conf
  mount --bind resolv.conf /etc/resolv.conf
  hostname only
  ip -batch - <<END
link set lo up
link add only0 up type bridge
address add $address/24 dev only0
route add 10.96.0.0/16 dev only0
END
}

fill_in() { sed "s|@RUN@|$run|g; s|@ADDRESS@|$address|g; s|@INDEX@|${2:-}|g" "$scripts/$1"; }

start_containerd() {
  mkdir networks
  fill_in config/pods.conflist >networks/pods.conflist
  fill_in config/containerd.toml >containerd.toml
  # runc needs no cgroups when it takes itself for rootless.
  install <(printf '%s\n' '#!/bin/sh' 'exec runc --rootless=true "$@"') rootless-runc
  background containerd --config containerd.toml
  patiently ctr version
  for archive in "$cache"/images/*.tar; do ctr --namespace k8s.io images import "$archive" >/dev/null; done
}

start_api() {
  local token
  token=$(openssl rand -hex 24)
  echo "$token,tester,tester,system:masters" >tokens.csv
  openssl req -x509 -days 1 -nodes -newkey rsa:2048 -keyout api.key -out api.crt -subj /CN=api \
    -addext "subjectAltName=IP:$address,IP:10.96.0.1" 2>/dev/null
  {
    kubectl config set-cluster tests --server "https://$address:6443" --certificate-authority api.crt
    kubectl config set-credentials tester --token "$token"
    kubectl config set-context tests --cluster tests --user tester
    kubectl config use-context tests
  } >/dev/null
  background etcd --data-dir etcd --unsafe-no-fsync --listen-client-urls http://127.0.0.1:2379 \
    --advertise-client-urls http://127.0.0.1:2379 --listen-peer-urls http://127.0.0.1:2380
  background kube-apiserver --advertise-address $address --bind-address $address --etcd-servers http://127.0.0.1:2379 \
    --tls-cert-file api.crt --tls-private-key-file api.key --token-auth-file tokens.csv --authorization-mode RBAC \
    --service-account-key-file api.key --service-account-signing-key-file api.key \
    --service-account-issuer https://kubernetes.default.svc --service-cluster-ip-range 10.96.0.0/16 \
    --kubelet-preferred-address-types InternalIP --enable-admission-plugins OwnerReferencesPermissionEnforcement \
    --feature-gates PodTopologyLabelsAdmission=true,MutatingAdmissionPolicy=true \
    --runtime-config admissionregistration.k8s.io/v1beta1=true \
    --audit-policy-file "$scripts/config/audit-policy.yaml" --audit-log-path audit.log
  patiently kubectl get --raw /readyz
  local alone=(--kubeconfig "$KUBECONFIG" --leader-elect=false --secure-port 0)
  background kube-scheduler "${alone[@]}"
  background kube-controller-manager "${alone[@]}" --service-account-private-key-file api.key --root-ca-file api.crt \
    --pvclaimbinder-sync-period 1s --flex-volume-plugin-dir "$run/plugins"
}

start_node() {
  fill_in config/kubelet.yaml >kubelet.yaml
  fill_in config/Corefile >Corefile
  background kubelet --kubeconfig "$KUBECONFIG" --config kubelet.yaml --node-ip $address \
    --node-labels topology.kubernetes.io/zone=zone-a
  background kube-proxy --kubeconfig "$KUBECONFIG" --proxy-mode nftables --conntrack-max-per-core 0 --oom-score-adj 0 \
    --nodeport-addresses $address/32
  background coredns -conf Corefile
  # Nothing provisions volumes, so claims draw on these.
  for index in {1..40}; do
    mkdir -p "volumes/$index"
    fill_in config/volume.yaml "$index"
  done | cat "$scripts/config/storage-class.yaml" - | kubectl create --filename - >/dev/null
  patiently kubectl wait node/only --for condition=Ready --timeout 1s
  patiently kubectl get serviceaccount default
}

echo 'Starting Kubernetes ...' >&2
rm -rf "$run"
mkdir -p "$run"
cd "$run"
isolate
start_containerd
start_api
start_node
cd "$OLDPWD"
"$@"
