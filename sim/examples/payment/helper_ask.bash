# Sends one line to a service, and puts its answer into $reply.
ask() {
  { echo "$2" >&3 && read -r -t 30 reply <&3; } 3<>"/dev/tcp/$1/8000"
}
trap "" PIPE
