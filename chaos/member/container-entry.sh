#!/bin/sh
# The entry point of the container image. It adds each default for the client URLs only if no flag, variable or
# configuration file sets it: like etcd, a member refuses a setting that is given twice. Any other command runs as it is.

case ${1-} in
  '' | -*) ;;
  faultline-etcd) shift ;;
  *) exec "$@" ;;
esac

# Usage: has_flag NAME WORD...
has_flag() {
  name=$1
  shift
  for word; do
    case ${word%%=*} in "-$name" | "--$name") return 0 ;; esac
  done
  return 1
}

if [ -z "${ETCD_CONFIG_FILE-}" ] && ! has_flag config-file "$@"; then
  if [ -z "${ETCD_LISTEN_CLIENT_URLS-}" ] && ! has_flag listen-client-urls "$@"; then
    export ETCD_LISTEN_CLIENT_URLS=http://0.0.0.0:2379
  fi
  if [ -z "${ETCD_ADVERTISE_CLIENT_URLS-}" ] && ! has_flag advertise-client-urls "$@"; then
    export ETCD_ADVERTISE_CLIENT_URLS=http://localhost:2379
  fi
fi
exec faultline-etcd "$@"
