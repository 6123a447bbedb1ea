#!/usr/bin/env bash
# Up to three emulated Debian 13 machines, 10.0.0.1 to 10.0.0.3, in a network namespace without an outside link.
# FAULTLINE_LAB names their folder.
#   lab.sh make               installs Debian, and writes the disk
#   lab.sh up [COUNT [CPUS]]  boots three or COUNT new machines with one or CPUS processors, and the present build of Faultline
#   lab.sh set-up NAME        replaces their servers by a new cluster; set-up.sh has the names
#   lab.sh run COMMAND...     runs a command in the namespace, where ssh works for root, admin (sudo) and guest
#   lab.sh ssh N COMMAND...   runs a command on machine N
#   lab.sh install FILE PATH  copies a program to each machine
#   lab.sh down               ends the machines, and deletes their changes and their network
# It needs root, qemu-system-x86, qemu-utils, debootstrap, e2fsprogs, iproute2, openssh-client, openssl and socat.
set -euo pipefail
LAB=$(realpath -m "${FAULTLINE_LAB:?Set FAULTLINE_LAB to a folder for the machines.}")
here=$(dirname "$(realpath "$0")")
root=$LAB/root net=lab-$(cksum <<<"$LAB" | cut -d' ' -f1)

lab_make() {
  mkdir -p "$LAB/bin"
  unshare --mount debootstrap --variant=minbase --include=eatmydata trixie "$root" ${MIRROR:-}
  printf '#!/bin/sh\nexit 101\n' | install /dev/stdin "$root/usr/sbin/policy-rc.d"
  install -D -m 644 /dev/stdin "$root/etc/tiny-initramfs/tiny-initramfs.conf" \
    <<<'AUTO_MODULES=no MICROCODE=no INCLUDE_MODULES=virtio_pci,virtio_blk,virtio_net,ext4'
  # The masked units and generators only make a boot, a reload or a login slow.
  DEBIAN_FRONTEND=noninteractive unshare --fork --pid --mount chroot "$root" sh -ec '
    mount -t proc proc /proc
    eatmydata apt-get install -y --no-install-recommends linux-image-cloud-amd64 tiny-initramfs \
      systemd-sysv dbus openssh-server nftables iproute2 procps openssl curl etcd-server etcd-client \
      sudo docker.io docker-cli docker-buildx apparmor ufw fish systemd-timesyncd zookeeperd \
      podman netavark crun iptables libatomic1
    apt-get clean
    systemctl disable etcd docker docker.socket containerd systemd-timesyncd
    useradd --system faultline
    for user in admin guest; do useradd --create-home --password "*" $user; done
    printf "admin ALL=(ALL) NOPASSWD: ALL\nguest ALL=(ALL) ALL\nDefaults !fqdn, !pam_session, !pam_setcred, !pam_acct_mgmt, !syslog\n" >/etc/sudoers.d/lab
    printf "AuthorizedKeysFile /etc/ssh/lab.pub\nUsePAM no\nKexAlgorithms curve25519-sha256\n" >/etc/ssh/sshd_config.d/lab.conf
    systemctl mask timers.target getty.target ldconfig apparmor e2scrub_reap user@ systemd-udev-trigger systemd-logind
    mkdir -p /etc/systemd/system-generators
    for name in $(ls /usr/lib/systemd/system-generators); do ln -sf /dev/null /etc/systemd/system-generators/$name; done
    systemctl add-wants multi-user.target rc-local'
  rm -f "$root"/etc/{hostname,resolv.conf}
  echo "127.0.0.1 localhost n1 n2 n3" >"$root/etc/hosts"
  install /dev/stdin "$root/etc/rc.local" <<'END'
#!/bin/sh
# The operator's own rule and queues, which a drill must leave as they are.
nft 'table inet operator { chain input { type filter hook input priority 0; tcp dport 23 drop; }; }'
tc qdisc add dev lo root handle 1: pfifo limit 1000
tc qdisc add dev eth0 clsact
ip address add "10.0.0.$(uname -n | tr -d n)/24" dev eth0 && ip link set eth0 up
mount -o ro /dev/vdb /opt
END
  ssh-keygen -q -t ed25519 -N '' -C lab -f "$LAB/key"
  cp "$LAB/key.pub" "$root/etc/ssh/lab.pub"
  echo "10.0.0.* $(cat "$root/etc/ssh/ssh_host_ed25519_key.pub")" >"$LAB/known_hosts"
  printf 'IdentityFile "%s"\nIdentitiesOnly yes\nUserKnownHostsFile "%s"\n' "$LAB/key" "$LAB/known_hosts" >"$LAB/ssh_config"
  printf '#!/bin/sh\nexec /usr/bin/ssh -F "%s" "$@"\n' "$LAB/ssh_config" | install /dev/stdin "$LAB/bin/ssh"
  make_certificates
  mke2fs -q -t ext4 -E lazy_itable_init=0 -d "$root" "$LAB/disk" 8G
}

make_certificates() {
  local tls=$root/etc/lab-tls new=(openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -noenc -days 3650)
  mkdir "$tls"
  "${new[@]}" -subj /CN=lab -keyout "$LAB/ca-key.pem" -out "$tls/ca.pem"
  new+=(-CA "$tls/ca.pem" -CAkey "$LAB/ca-key.pem" -addext basicConstraints=CA:FALSE)
  "${new[@]}" -subj /CN=member -keyout "$tls/member-key.pem" -out "$tls/member.pem" \
    -addext subjectAltName=IP:10.0.0.1,IP:10.0.0.2,IP:10.0.0.3
  "${new[@]}" -subj /CN=root -keyout "$LAB/client-key.pem" -out "$LAB/client.pem"
  chmod a+r "$tls"/*
  cp "$tls/ca.pem" "$LAB"
}

# The machines mount this disk at /opt.
make_product_disk() (
  cd "$here/../../../../.."
  rm -rf "$LAB/product" "$LAB/product.disk"
  mkdir "$LAB/product"
  node -p 'Object.entries(require("./package-lock.json").packages)
    .flatMap(([path, { dev }]) => (dev || !fs.existsSync(path) ? [] : path)).join("\n")' |
    xargs cp -a --parents -t "$LAB/product" package.json chaos/package dist chaos/member/faultline.service
  "$here/copy-node.sh" "$LAB/product"
  mke2fs -q -t ext4 -O ^has_journal -d "$LAB/product" "$LAB/product.disk" 1G
  rm -r "$LAB/product"
)

lab_up() {
  [[ ${1-3} = [123] ]] || { echo "lab.sh up $1: give 1, 2 or 3 machines." >&2; exit 2; }
  [[ ${2-1} = [1-8] ]] || { echo "lab.sh up $1 $2: give 1 to 8 processors." >&2; exit 2; }
  ip netns add "$net"
  make_product_disk
  ip -n "$net" link set lo up
  ip -n "$net" link add name bridge up type bridge
  ip -n "$net" address add 10.0.0.254/24 dev bridge
  for n in $(seq "${1-3}"); do
    ip -n "$net" tuntap add "tap$n" mode tap
    ip -n "$net" link set "tap$n" master bridge up
    qemu-img create -q -f qcow2 -F raw -b "$LAB/disk" "$LAB/n$n.qcow2"
    # Without norandmaps, QEMU translates the libraries again for each process. Native guests need xsave.
    "$0" run qemu-system-x86_64 -accel tcg -M q35 -cpu Nehalem,+rdrand,+xsave,+xsaveopt,level=13 -smp "${2-1}" -m 1G \
      -nodefaults -display none -kernel "$root/vmlinuz" -initrd "$root/initrd.img" \
      -append "root=/dev/vda rw console=ttyS0 quiet norandmaps mitigations=off cryptomgr.notests net.ifnames=0 systemd.hostname=n$n" \
      -drive "file=$LAB/n$n.qcow2,if=virtio,cache=unsafe" -drive "file=$LAB/product.disk,if=virtio,format=raw,readonly=on" \
      -netdev "tap,id=net,ifname=tap$n,script=no,downscript=no" -device "virtio-net-pci,netdev=net,romfile=,mac=52:54:00:00:00:0$n" \
      -serial "file:$LAB/n$n.log" -monitor "unix:$LAB/n$n.monitor,server,nowait" -pidfile "$LAB/n$n.pid" -daemonize
  done
  for n in $(machines); do
    until lab_ssh "$n" true 2>/dev/null; do
      [ $SECONDS -lt 600 ] || { echo "n$n did not boot. See $LAB/n$n.log." >&2; exit 1; }
      sleep 2
    done
  done
}

# Prints the numbers of the machines that are up.
machines() {
  for n in 1 2 3; do [ ! -e "$LAB/n$n.pid" ] || echo $n; done
}

# No new server may meet one of the previous cluster.
lab_set-up() {
  require_up
  set_up_all nothing
  [ "$1" = nothing ] || set_up_all "$1"
}

set_up_all() {
  local pids=()
  for n in $(machines); do
    lab_ssh $n sh -s "$1" $n <"$here/set-up.sh" &
    pids+=($!)
  done
  for pid in "${pids[@]}"; do wait "$pid"; done
}

lab_install() {
  for n in $(machines); do lab_ssh $n install /dev/stdin "$2" <"$1"; done
}

lab_down() {
  for n in $(machines); do monitor $n quit || true; done
  rm -f "$LAB"/n?.qcow2
  ip netns delete "$net"
}

# QEMU closes the connection when the command has ended.
monitor() {
  local answer
  answer=$(socat -t 300 - "unix-connect:$LAB/n$1.monitor" <<<"$2") && ! grep -a Error <<<"$answer" >&2
}

require_up() {
  [ -e "/run/netns/$net" ] || { echo "The namespace of $LAB does not exist. Run lab.sh up." >&2; exit 2; }
}

# Outside the namespace, the machines' addresses may belong to real hosts.
lab_run() {
  require_up
  PATH=$LAB/bin:$PATH exec nsenter "--net=/run/netns/$net" "$@"
}
lab_ssh() (lab_run ssh -o BatchMode=yes -o ConnectTimeout=30 "root@10.0.0.$1" "${@:2}")

declare -F "lab_${1:-}" >/dev/null || { sed -n '2,11s/^# //p' "$0" >&2; exit 2; }
"lab_$1" "${@:2}"
