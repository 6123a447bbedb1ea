# sh node.sh start|stop|wait NAME [FLAG...]: controls one member of the cluster that cluster.sh describes.
set -eu
. ./cluster.sh
verb=$1 name=$2
shift 2
eval "client=\$client_$name peer=\$peer_$name"
runs() { grep -qs '^State:.[^Z]' "/proc/$(cat "$name.pid")/status"; }
case $verb in
start)
  setsid "${BINARY:-$binary}" --name "$name" --data-dir "$name" --initial-cluster "${MEMBERS:-$members}" --pre-vote \
    --listen-client-urls "$client" --advertise-client-urls "$client" \
    --listen-peer-urls "$peer" --initial-advertise-peer-urls "$peer" "$@" >>"$name.log" 2>&1 </dev/null &
  echo $! >"$name.pid" ;;
stop)
  ! runs || kill "$(cat "$name.pid")"
  while runs; do sleep 0.05; done ;;
wait)
  until etcdctl --endpoints "$client" --dial-timeout 500ms --command-timeout 1s endpoint health >/dev/null 2>&1; do runs; sleep 0.2; done ;;
esac
