# Sends one line to the store until it answers, and puts the answer into $reply.
ask() {
  until { echo "$*" >&3 && read -r -t 20 reply <&3; } 3<>/dev/tcp/store/8000; do sleep 7; done
}
trap "" PIPE
