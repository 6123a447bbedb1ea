faultline="$TEST_DIR/../../../../../../dist/faultline.js"

# Starts a member on that data directory with any further flags, and returns when it serves.
serve() {
  log=$(mktemp -p /dev/shm)
  node "$faultline" etcd --data-dir "$@" 2>"$log" &
  member=$!
  until grep -q "ready to serve client requests" "$log"; do
    kill -0 $member || { cat "$log"; echo "the member does not start"; exit 1; }
    sleep 1
  done
}

stop() {
  kill -9 $member
  wait $member || [ $? = 137 ]
}
