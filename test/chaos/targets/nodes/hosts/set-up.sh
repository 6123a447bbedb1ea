# lab.sh runs this on each emulated machine, with the name of a set-up and the machine's number.
#   nothing      no server
#   etcd         Debian's etcd under its own unit
#   hardened     /usr/local/bin/etcd (see lab.sh install) under that unit, with a configuration file and with client
#                certificates on both ports. ufw is active and limits logins, and admin's shell is fish.
#                The initial-cluster of machine 1 lists only that member
#   slow         Debian's etcd, whose further starts take 30 s
#   member       Faultline's member under faultline.service
#   zookeeper    Debian's ZooKeeper under its init script
#   docker       Docker on machine 1, without containers and volumes
#   containers   etcd1 to etcd3 in Docker on machine 1, with the client ports 12379, 22379 and 32379
#   published    /usr/local/bin/etcd in Docker on each machine, with published ports and a named volume
#   podman       the same in Podman, under the unit that Podman generates, with a directory of the host
#   pod          the same as kubeadm's static pod, under a kubelet without an API server; one-machine.sh copies their files
set -eu
[ -e /etc/ssh/lab.pub ] || { echo "This script deletes data, so it runs only on a machine of lab.sh." >&2; exit 2; }
n=$2 units=/etc/systemd/system

set_up_nothing() {
  if [ -e /run/docker.pid ]; then
    docker ps --all --quiet | xargs -r docker rm --force
    docker volume prune --all --force
    systemctl stop docker.socket docker containerd
    iptables --policy FORWARD ACCEPT
  fi
  if [ -e $units/container-etcd.service ]; then
    systemctl disable --quiet --now container-etcd
    rm $units/container-etcd.service
  fi
  if [ -e $units/kubelet.service ]; then
    systemctl disable --quiet --now kubelet
    for id in $(ctr --namespace k8s.io containers list --quiet); do ctr --namespace k8s.io tasks delete --force "$id" || :; done
    systemctl stop containerd
    rm -rf $units/kubelet.service /var/log/pods/* /var/log/containers/*
  fi
  if grep -q ^ENABLED=yes /etc/ufw/ufw.conf; then ufw disable; fi
  if [ -e $units/zookeeper.service ]; then systemctl stop zookeeper && rm -rf $units/zookeeper.service /tmp/zookeeper; fi
  for unit in etcd faultline; do
    [ ! -e $units/multi-user.target.wants/$unit.service ] || systemctl disable --quiet --no-reload --now $unit
  done
  rm -rf /var/lib/etcd/* /var/lib/faultline/* $units/etcd.service.d
  systemctl reset-failed
}

# Prints the environment of member $2, in a cluster whose addresses begin with $1. An emulated processor is slow, and
# a warning for each slow request would make it slower still.
environment() {
  cat <<END
ETCD_NAME=n$2
ETCD_LISTEN_CLIENT_URLS=http://0.0.0.0:2379
ETCD_LISTEN_PEER_URLS=http://$1$2:2380
ETCD_ADVERTISE_CLIENT_URLS=http://$1$2:2379
ETCD_INITIAL_ADVERTISE_PEER_URLS=http://$1$2:2380
ETCD_INITIAL_CLUSTER=n1=http://${1}1:2380,n2=http://${1}2:2380,n3=http://${1}3:2380
ETCD_ELECTION_TIMEOUT=3000
ETCD_HEARTBEAT_INTERVAL=500
ETCD_LOG_LEVEL=error
END
}

# The set-up must survive a power loss.
start() {
  timeout 280 systemctl enable --quiet --now "$1"
  sync
}

set_up_etcd() {
  environment 10.0.0. "$n" >/etc/default/etcd
  start etcd
}

set_up_hardened() {
  tls=/etc/lab-tls
  security="{ cert-file: $tls/member.pem, key-file: $tls/member-key.pem, trusted-ca-file: $tls/ca.pem, client-cert-auth: true }"
  cat >/etc/etcd.yaml <<END
name: n$n
data-dir: /var/lib/etcd/the operator's data
listen-client-urls: https://0.0.0.0:2379
listen-peer-urls: https://10.0.0.$n:2390
advertise-client-urls: https://10.0.0.$n:2379
initial-advertise-peer-urls: https://10.0.0.$n:2390
initial-cluster: n1=https://10.0.0.1:2390,n2=https://10.0.0.2:2390,n3=https://10.0.0.3:2390
election-timeout: 3000
heartbeat-interval: 500
log-level: error
client-transport-security: $security
peer-transport-security: $security
END
  echo 'DAEMON_ARGS=--config-file /etc/etcd.yaml' >/etc/default/etcd
  mkdir $units/etcd.service.d
  printf '[Service]\nExecStart=\nExecStart=/usr/local/bin/etcd $DAEMON_ARGS\n' >$units/etcd.service.d/program.conf
  usermod --shell /usr/bin/fish admin
  sed -i s/^IPV6=yes/IPV6=no/ /etc/default/ufw
  ufw limit 22/tcp
  ufw allow 2379,2390/tcp
  ufw --force enable
  start etcd
  # As on kubeadm's first host, the setting lists only this member. etcd ignores it once it has data.
  [ "$n" != 1 ] || { sed -i '/^initial-cluster:/s/,.*//' /etc/etcd.yaml && sync; }
}

set_up_slow() {
  set_up_etcd
  mkdir $units/etcd.service.d
  printf '[Service]\nExecStartPre=sleep 30\n' >$units/etcd.service.d/slow.conf
  systemctl daemon-reload
}

set_up_member() {
  ln -sf /opt/bin/node /usr/local/bin/node
  ln -sf /opt/chaos/package/bin/faultline-etcd.mjs /usr/local/bin/faultline-etcd
  cp /opt/chaos/member/faultline.service $units
  environment 10.0.0. "$n" >/etc/default/faultline
  start faultline
}

# lab.sh has masked the generator that gives an init script its unit.
set_up_zookeeper() {
  install -d -o zookeeper /tmp/zookeeper
  echo "$n" >/tmp/zookeeper/myid
  printf '%s\n' tickTime=3000 initLimit=20 syncLimit=5 dataDir=/tmp/zookeeper clientPort=2181 admin.enableServer=false \
    server.1=10.0.0.1:2888:3888 server.2=10.0.0.2:2888:3888 server.3=10.0.0.3:2888:3888 >/etc/zookeeper/conf/zoo.cfg
  # A follower tries a new leader's port five times. If it opens after the fifth try, the leader waits in vain until its initLimit.
  echo 'JAVA_OPTS="-XX:TieredStopAtLevel=1 -Dzookeeper.leaderConnectDelayDuringRetryMs=2000" JMXDISABLE=true' >/etc/default/zookeeper
  generated=$(mktemp -d)
  /usr/lib/systemd/system-generators/systemd-sysv-generator "$generated"
  cp "$generated/zookeeper.service" $units
  systemctl daemon-reload
  systemctl start zookeeper
  timeout 280 bash -c 'until (exec 3<>/dev/tcp/127.0.0.1/2181 && echo srvr >&3 && grep Mode: <&3) 2>&1; do sleep 3; done'
}

set_up_docker() {
  [ "$n" != 1 ] || systemctl start docker
}

set_up_containers() {
  [ "$n" = 1 ] || return 0
  set_up_docker
  if [ -z "$(docker images --quiet etcd)" ]; then
    tar -chP /usr/bin/etcd $(ldd /usr/bin/etcd | grep -o '/[^ ]*') | docker import - etcd
    docker network create --subnet 172.30.0.0/24 etcd
  fi
  for member in 1 2 3; do
    environment 172.30.0.1 $member | docker run --detach --restart unless-stopped --name etcd$member --env-file /dev/stdin \
      --network etcd --ip 172.30.0.1$member --publish ${member}2379:2379 etcd /usr/bin/etcd
  done
  etcdctl --endpoints 10.0.0.1:12379,10.0.0.1:22379,10.0.0.1:32379 --command-timeout 200s endpoint health
}

# Prints the arguments of `docker run` for this machine's member. With these long elections, a stop can take over 10 s.
published() {
  environment 10.0.0. "$n" | sed 's,^ETCD_LISTEN_PEER_URLS=.*,ETCD_LISTEN_PEER_URLS=http://0.0.0.0:2380,' >/etc/etcd.env
  echo --name etcd --stop-timeout 60 --env-file /etc/etcd.env --publish 2379:2379 --publish 2380:2380 --volume "$1:/etcd-data" \
    latest-etcd /usr/local/bin/etcd --data-dir /etcd-data
}

set_up_published() {
  systemctl start docker
  [ -n "$(docker images --quiet latest-etcd)" ] || tar -cC / usr/local/bin/etcd | docker import - latest-etcd
  docker run --detach --restart unless-stopped $(published etcd-data)
}

set_up_podman() {
  podman image exists latest-etcd || tar -cC / usr/local/bin/etcd | podman import - latest-etcd
  mkdir -m 700 /var/lib/etcd/default
  podman create $(published /var/lib/etcd/default)
  podman generate systemd --new --name etcd >$units/container-etcd.service
  podman rm etcd
  start container-etcd
}

# Usage: import_image NAME CONFIG FILE...
import_image() (
  name=$1 config=$2
  shift 2
  cd "$(mktemp -d)"
  tar -chPf layer.tar "$@"
  printf '{"architecture":"amd64","os":"linux","config":%s,"rootfs":{"type":"layers","diff_ids":["sha256:%s"]}}' \
    "$config" "$(sha256sum <layer.tar | cut -d ' ' -f 1)" >config.json
  printf '[{"Config":"config.json","RepoTags":["%s"],"Layers":["layer.tar"]}]' "$name" >manifest.json
  tar -c ./* | ctr --namespace k8s.io images import -
  rm -r "$PWD"
)

set_up_pod() {
  cat >/etc/containerd/config.toml <<END
version = 2
[plugins."io.containerd.grpc.v1.cri"]
  sandbox_image = "localhost/pause:lab"
  cni.bin_dir = "/usr/lib/cni"
  containerd.runtimes.runc = { runtime_type = "io.containerd.runc.v2", options = { SystemdCgroup = true } }
END
  cat >$units/kubelet.service <<END
[Unit]
Wants=containerd.service
After=containerd.service rc-local.service
[Service]
ExecStart=/usr/local/bin/kubelet --config=/var/lib/kubelet/config.yaml --node-ip=10.0.0.$n --enable-server=false \\
  --authorization-mode=AlwaysAllow --authentication-token-webhook=false --rotate-certificates=false --resolv-conf=
Restart=always
[Install]
WantedBy=multi-user.target
END
  systemctl start containerd
  import_image localhost/pause:lab '{"Entrypoint":["/usr/bin/sleep","infinity"]}' /usr/bin/sleep $(ldd /usr/bin/sleep | grep -o '/[^ ]*')
  import_image "$(sed -n 's/^ *image: //p' /etc/kubernetes/manifests/etcd.yaml)" '{"Env":["PATH=/usr/local/bin"]}' /usr/local/bin/etcd
  start kubelet
}

"set_up_$1" </dev/null >/dev/null
