# Appends one event to the history: its type, its operation and its value.
note() { echo "{\"type\": \"$1\", \"f\": \"$2\", \"value\": $3}" >>/notes/history.jsonl; }

redis() { timeout 3 redis-cli -h "$@"; }

# Asks the Sentinels for the primary. If none answers, the client stays with the one that it knows.
primary=redis1
find_primary() {
  for sentinel in sentinel1 sentinel2; do
    address=$(redis $sentinel -p 26379 sentinel get-master-addr-by-name main) || continue
    set -- $address
    primary=$1
    return
  done
}
