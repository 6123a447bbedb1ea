# Sends one command to Redis, and repeats it until it succeeds.
queue() {
  until reply=$(timeout 40 redis-cli -e -h queue "$@"); do sleep 3; done
  echo "$reply"
}
