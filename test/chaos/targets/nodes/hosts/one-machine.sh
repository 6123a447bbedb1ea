#!/usr/bin/env bash
# A cluster with n1 on machine 1 of lab.sh, and n2 and n3 as local processes at the addresses of the other machines. Each of
# those has a network namespace of its own, which has a link only to that of lab.sh. FAULTLINE_LAB names the folder.
#   one-machine.sh up ETCD NAME    starts the cluster with the static program ETCD. NAME is published, podman or pod
#   one-machine.sh down            ends n2 and n3
#   one-machine.sh VERB N [VALUE]  is the command of a nodes file for n2 or n3: kill, start, pause, resume, cut, heal, copy or restore
# The set-up pod needs kubeadm and kubelet in PATH. It has TLS, and its files are in $FAULTLINE_LAB/local/n1/etc/kubernetes.
set -euo pipefail
LAB=$(realpath -m "${FAULTLINE_LAB:?Set FAULTLINE_LAB to the folder of the machines.}")
lab=$(dirname "$(realpath "$0")")/lab.sh
folder=$LAB/local net=lab-$(cksum <<<"$LAB" | cut -d' ' -f1)
[ -e "/run/netns/$net" ] || { echo "The namespace of $LAB does not exist. Run lab.sh up 1 2." >&2; exit 2; }
[ ! -e "$LAB/n2.pid" ] || { echo "Machine 2 has the address of n2. Run lab.sh down, then lab.sh up 1 2." >&2; exit 2; }

cluster_of() { echo "n1=$1://10.0.0.1:2380,n2=$1://10.0.0.2:2380,n3=$1://10.0.0.3:2380"; }

one_up() {
  one_down
  "$lab" set-up nothing
  mkdir "$folder"
  ln -s "$(realpath "$1")" "$folder/etcd"
  [ "$2" != pod ] || write_kubeadm_files
  for n in 2 3; do
    ip netns add "$net-$n"
    ip -n "$net" link add name "local$n" master bridge up type veth peer name eth0 netns "$net-$n"
    ip -n "$net-$n" address add "10.0.0.$n/24" dev eth0
    for device in lo eth0; do ip -n "$net-$n" link set $device up; done
    one_start $n
  done
  "$lab" install "$1" /usr/local/bin/etcd
  if [ "$2" = pod ]; then
    "$lab" install "$(command -v kubelet)" /usr/local/bin/kubelet
    tar -cC "$folder/n1" etc var | "$lab" ssh 1 tar -xC / --no-overwrite-dir
  fi
  "$lab" set-up "$2"
}

# kubeadm writes the certificates of each member, and the manifest and the kubelet's settings of n1.
write_kubeadm_files() {
  for n in 1 2 3; do
    mkdir -p "$folder/n$n"
    [ $n = 1 ] || (cd "$folder/n1" && cp --parents etc/kubernetes/pki/{,etcd/}ca.* "$folder/n$n")
    cat >"$folder/n$n/kubeadm.yaml" <<END
apiVersion: kubeadm.k8s.io/v1beta4
kind: InitConfiguration
localAPIEndpoint: { advertiseAddress: 10.0.0.$n }
nodeRegistration: { name: n$n, criSocket: "unix:///run/containerd/containerd.sock" }
---
apiVersion: kubeadm.k8s.io/v1beta4
kind: ClusterConfiguration
kubernetesVersion: $(kubeadm version --output short | grep -o '^v[0-9.]*')
etcd:
  local:
    imageTag: 3.7.5-0
    extraArgs:
      - { name: initial-cluster, value: "$(cluster_of https)" }
      - { name: election-timeout, value: "3000" }
      - { name: heartbeat-interval, value: "500" }
      - { name: log-level, value: error }
END
    kubeadm_phase $n certs all
  done
  kubeadm_phase 1 etcd local
  kubeadm_phase 1 kubelet-start
}

# Without a network, kubeadm cannot ask for newer releases.
kubeadm_phase() { unshare --net kubeadm --rootfs "$folder/n$1" init phase "${@:2}" --config /kubeadm.yaml; }

one_down() {
  for n in 2 3; do
    [ -e "/run/netns/$net-$n" ] || continue
    one_kill $n
    ip -n "$net" link delete "local$n"
    ip netns delete "$net-$n"
  done
  rm -rf "$folder"
}

pids_of() { ip netns pids "$net-$1"; }
signal() { pids_of "$2" | xargs -r kill "-$1"; }

one_start() {
  [ -z "$(pids_of "$1")" ] || return 0
  local pki=$folder/n$1/etc/kubernetes/pki/etcd scheme=http tls=()
  if [ -e "$pki" ]; then
    scheme=https
    tls=(--{,peer-}trusted-ca-file="$pki/ca.crt" --{,peer-}cert-file="$pki/peer.crt" --{,peer-}key-file="$pki/peer.key")
  fi
  setsid --fork ip netns exec "$net-$1" "$folder/etcd" --name "n$1" --data-dir "$folder/data$1" "${tls[@]}" \
    --{listen,advertise}-client-urls="$scheme://10.0.0.$1:2379" --{listen,initial-advertise}-peer-urls="$scheme://10.0.0.$1:2380" \
    --initial-cluster "$(cluster_of $scheme)" --election-timeout 3000 --heartbeat-interval 500 >>"$folder/n$1.log" 2>&1 </dev/null
}

one_kill() { until [ -z "$(pids_of "$1")" ]; do signal KILL "$1" || sleep 0.1; done; }
one_pause() { signal STOP "$1"; }
one_resume() { signal CONT "$1"; }
# Only the preset on n1 cuts the links of n1. That tests its rules alone, and lets its timer repair all of them.
one_cut() { [ "$2" = 10.0.0.1 ] || ip netns exec "$net-$1" nft "table ip cut { chain input { type filter hook input priority 0; ip saddr $2 drop; }; }"; }
one_heal() { ip netns exec "$net-$1" nft flush ruleset; }
one_copy() { one_pause "$1" && cp -a "$folder/data$1/member" "$folder/data$1/$2" && one_resume "$1"; }
one_restore() { rm -r "$folder/data$1/member" && mv "$folder/data$1/$2" "$folder/data$1/member"; }

declare -F "one_${1:-}" >/dev/null || { sed -n '2,7s/^# //p' "$0" >&2; exit 2; }
"one_$1" "${@:2}"
