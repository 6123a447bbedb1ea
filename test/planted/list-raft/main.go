// Command list-raft replicates lists with its own Raft, whose members can change. It is a test subject for Faultline.
// The variable BUG switches on one of the mistakes that the calls of bug mark.
//
//	list-raft ID DIRECTORY CLIENT_ADDRESS RAFT_ADDRESS...
//
// The main loop owns the state of Raft. The state machine, the snapshots and the replication to each follower have their
// own goroutines. The service trusts its clients and its peers.
package main

import (
	"bufio"
	"log"
	"net"
	"os"
	"strconv"
	"strings"
	"sync"
	"time"
)

const (
	heartbeatInterval = 125 * time.Millisecond
	electionTimeout   = 500 * time.Millisecond // A node waits for one to two times this duration.
	callTimeout       = 1500 * time.Millisecond
	idleTimeout       = 10 * time.Second
	batchEntriesMax   = 8
	chunkBytesMax     = 64 << 10
	snapshotEvery     = 16
	trailingEntries   = 4
)

// A client sends one line of words, and gets one line that begins with one of these.
const (
	done    = "ok "
	notDone = "not-done" // The call certainly had no effect.
	unknown = "unknown"  // The call may still take effect.
)

var (
	activeBug = os.Getenv("BUG")
	metBugs   sync.Map
)

// bug reports whether the node makes the mistake of that name now. It logs the first occasion even if the bug is off.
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
	log.SetFlags(0)
	must(os.Chdir(os.Args[2]))
	n := newNode(number(os.Args[1]), os.Args[4:])
	go n.machine.run()
	n.load()
	go n.runSnapshots()
	go serve(n.addresses[n.id-1], n.servePeer)
	go serve(os.Args[3], n.serveClient)
	n.run()
}

func must(err error) {
	if err != nil {
		log.Fatal("fatal: ", err)
	}
}

func number(word string) int {
	value, err := strconv.Atoi(word)
	must(err)
	return value
}

// A future receives at most one answer.
type future chan string

func newFuture() future { return make(future, 1) }

func (f future) await() string {
	timer := time.NewTimer(callTimeout)
	defer timer.Stop()
	select {
	case answer := <-f:
		return answer
	case <-timer.C:
		return unknown
	}
}

// wake signals a goroutine, and reports false if a signal was already waiting. The channel must have a buffer of one.
func wake(signal chan struct{}) bool {
	select {
	case signal <- struct{}{}:
		return true
	default:
		return false
	}
}

// A session serves one client. It has its own link to each node.
type session struct {
	*node
	links []link
}

func (n *node) serveClient(conn net.Conn) {
	s := session{n, make([]link, len(n.addresses))}
	for position, address := range n.addresses {
		s.links[position].address = address
		defer s.links[position].close()
	}
	for reader := bufio.NewReader(conn); ; {
		line, err := reader.ReadString('\n')
		if err != nil {
			return
		}
		if _, err := conn.Write([]byte(s.answer(line[:len(line)-1]) + "\n")); err != nil {
			return
		}
	}
}

func (s session) answer(line string) (answer string) {
	leader := int(s.leader.Load())
	switch verb, list, _ := strings.Cut(line, " "); verb {
	case "leads":
		return done + strconv.FormatBool(leader == s.id)
	case "members":
		s.inMainLoop(func() { answer = done + s.members })
		return answer
	case "snapshot":
		wake(s.machine.snapshotDue)
		return done
	case "append":
		return s.ask(leader, line)
	case "read":
		index, ok := strings.CutPrefix(s.ask(leader, "read-index"), done)
		if !ok {
			return notDone
		}
		result := newFuture()
		s.tasks <- func() { s.readAt(number(index), list, result) }
		return result.await()
	}
	// A removed node knows no leader, so the calls of an operator try all nodes.
	answer = s.ask(leader, line)
	for id := 1; answer == notDone && id <= len(s.links); id++ {
		answer = s.ask(id, line)
	}
	return answer
}

// ask passes a call to a node, which refuses it unless it leads.
func (s session) ask(id int, line string) string {
	switch id {
	case 0:
		return notDone
	case s.id:
		return s.submit(line)
	}
	reply, err := s.links[id-1].call(message{kind: forward, data: line})
	if err == errNotSent {
		return notDone
	} else if err != nil {
		return unknown
	}
	return reply.data
}
