// Command small-raft is a replicated key-value service with its own Raft. It is a test subject for Faultline.
// The variable BUG switches on one of the mistakes that the calls of bug mark.
package main

import (
	"bufio"
	"flag"
	"log"
	"net"
	"os"
	"strconv"
	"strings"
	"sync"
	"time"
)

const (
	heartbeatInterval = 100 * time.Millisecond
	electionTimeout   = 500 * time.Millisecond // A node waits for one to two times this duration.
	rpcTimeout        = time.Second
	snapshotTimeout   = 3 * time.Second
	callTimeout       = 1500 * time.Millisecond
	batchEntriesMax   = 4
	batchBytesMax     = 16 << 10
	snapshotEvery     = 30
	trailingEntries   = 8
)

// A client sends one line of words, and gets one line: "ok", an optional result, or one of these errors.
const (
	notDone = "not-done" // The call certainly had no effect.
	unknown = "unknown"  // The call may still take effect.
)

var (
	activeBug = os.Getenv("BUG")
	metBugs   sync.Map
)

// bug reports whether the node makes the mistake of that name now. It logs the first occasion even if the bug is off, so
// one run of the correct service shows which bugs could have changed that run.
func bug(name string, isOccasion bool) bool {
	if !isOccasion {
		return false
	}
	if _, met := metBugs.LoadOrStore(name, true); !met {
		log.Print("occasion ", strings.ReplaceAll(name, "-", " "))
	}
	return name == activeBug
}

func main() {
	id := flag.Int("id", 0, "the position of this node in -peers, from 1")
	peers := flag.String("peers", "", "the Raft addresses of all nodes, separated by commas")
	listen := flag.String("listen", "", "the address for clients")
	dir := flag.String("dir", "", "the data directory")
	preVote := flag.Bool("pre-vote", true, "ask for pre-votes before an election")
	flag.Parse()
	log.SetFlags(0)
	must(os.Chdir(*dir))

	addresses := strings.Split(*peers, ",")
	n := startNode(uint64(*id), addresses, *preVote)
	go serve(addresses[*id-1], n.servePeer)
	serve(*listen, n.serveClient)
}

// must ends the process on an error. After a failed write or sync, the node cannot know what its disk holds.
func must(err error) {
	if err != nil {
		log.Fatal("fatal: ", err)
	}
}

func serve(address string, handle func(net.Conn)) {
	listener, err := net.Listen("tcp", address)
	must(err)
	for {
		conn, err := listener.Accept()
		must(err)
		go func() {
			defer conn.Close()
			handle(conn)
		}()
	}
}

func (n *node) serveClient(conn net.Conn) {
	reader := bufio.NewReader(conn)
	for {
		line, err := reader.ReadString('\n')
		if err != nil {
			return
		}
		if _, err := conn.Write([]byte(n.handleCall(line[:len(line)-1]) + "\n")); err != nil {
			return
		}
	}
}

// handleCall answers calls about this node, and passes all others to the leader.
func (n *node) handleCall(line string) string {
	n.mu.Lock()
	leaderID := n.leader
	n.mu.Unlock()
	switch {
	case line == "leads":
		return "ok " + strconv.FormatBool(leaderID == n.id)
	case line == "digest":
		return "ok " + n.store.digest()
	case line == "snapshot":
		n.takeSnapshot()
		return "ok"
	case leaderID == 0:
		return notDone
	case leaderID == n.id:
		return n.execute(line, n.id)
	}
	reply, err := n.peer(leaderID).calls.call(message{kind: forward, from: n.id, data: line}, callTimeout+heartbeatInterval)
	if err == errNotSent {
		return notDone
	} else if err != nil {
		return unknown
	}
	return reply.data
}

// execute runs a call at the leader. The client is connected to the node origin.
func (n *node) execute(line string, origin uint64) string {
	switch words := strings.Split(line, " "); {
	case words[0] == "get" && len(words) == 2:
		if answer := n.readIndex(); answer != "ok" {
			return answer
		}
		return "ok " + n.store.get(words[1])
	case words[0] == "put" && len(words) == 3, words[0] == "cas" && len(words) == 4:
		return n.propose(line)
	case line == "transfer":
		return n.transferTo(origin)
	}
	return notDone
}

// await returns the answer to a call, or gives up after callTimeout.
func await(answer chan string) string {
	timer := time.NewTimer(callTimeout)
	defer timer.Stop()
	select {
	case text := <-answer:
		return text
	case <-timer.C:
		return unknown
	}
}

// wake signals a goroutine without blocking. The channel must have a buffer of one.
func wake(signal chan struct{}) {
	select {
	case signal <- struct{}{}:
	default:
	}
}
