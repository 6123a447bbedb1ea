package main

import (
	"log"
	"slices"
	"time"
)

type peer struct {
	id          uint64
	rpcs, calls *pool     // Forwarded calls have their own connections.
	sentAt      time.Time // The last request has left at this time.
	progress
}

// progress is what the leader knows about a peer in the current term.
type progress struct {
	next, match uint64
	readRound   uint64 // The peer has confirmed the leadership for the reads up to this round.
	active      bool   // The peer has answered since the last check of the quorum.
	signal      chan struct{}
}

type proposal struct {
	term   uint64
	answer chan string
}

type read struct {
	round, index uint64
	answer       chan string
}

type transfer struct {
	target *peer
	sent   bool
}

func (n *node) becomeLeader() {
	log.Printf("became the leader in term %d", n.term)
	n.role, n.leader, n.deadline = leader, n.id, time.Now().Add(2*electionTimeout)
	n.election++
	for _, p := range n.peers {
		p.progress = progress{next: n.log.last().index + 1, signal: make(chan struct{}, 1)}
		go n.replicate(p, n.term, p.signal)
	}
	n.noOpIndex = n.appendEntry("")
}

func (n *node) leadsIn(term uint64) bool { return n.role == leader && n.term == term }

func (n *node) wakePeers() {
	for _, p := range n.peers {
		wake(p.signal)
	}
}

func (n *node) checkQuorum() {
	n.deadline = time.Now().Add(2 * electionTimeout)
	if !n.hasQuorum(func(p *peer) bool { return p.active }) {
		log.Print("lost contact with the majority")
		n.becomeFollower(n.term)
	}
	for _, p := range n.peers {
		p.active = false
	}
}

// appendEntry adds an entry to the leader's log. The sync and the replication then run in parallel.
func (n *node) appendEntry(data string) uint64 {
	n.log.append(entry{n.log.last().index + 1, n.term, data})
	wake(n.syncSignal)
	n.wakePeers()
	return n.log.last().index
}

func (n *node) syncLoop() {
	for range n.syncSignal {
		n.mu.Lock()
		file, index, generation := n.log.file, n.log.last().index, n.log.generation
		n.mu.Unlock()
		n.log.syncFile(file)
		n.mu.Lock()
		if n.log.generation == generation {
			n.log.durable = max(n.log.durable, index)
		}
		if n.role == leader {
			n.advanceCommit()
		}
		n.mu.Unlock()
	}
}

func (n *node) advanceCommit() {
	matches := []uint64{n.log.durable}
	for _, p := range n.peers {
		matches = append(matches, p.match)
	}
	slices.Sort(matches)
	// Bug: the leader commits entries of earlier terms by counting their copies, as in figure 8 of the Raft paper.
	index := matches[(len(matches)-1)/2]
	if index >= n.noOpIndex || bug("commit-old-term", index > max(n.commit, matches[0]) && n.log.at(index).term+1 < n.term) {
		n.commitTo(index)
	}
}

// replicate sends entries, snapshots and heartbeats to one peer for one term. It has one request in flight.
func (n *node) replicate(p *peer, term uint64, signal chan struct{}) {
	heartbeat := time.NewTimer(heartbeatInterval)
	defer heartbeat.Stop()
	for reachable := true; ; {
		n.mu.Lock()
		if !n.leadsIn(term) {
			n.mu.Unlock()
			return
		}
		select {
		case <-signal: // This request covers all signals so far.
		default:
		}
		request, round, timeout := n.nextRequest(p), n.readRound, rpcTimeout
		n.mu.Unlock()

		if request.kind == installSnapshot && !reachable {
			// A heartbeat probes the peer first, because a snapshot is expensive to read.
			request.kind = appendEntries
		} else if request.kind == installSnapshot {
			snapshot := readRecords("snapshot")[0]
			request.index, request.logTerm, request.data, timeout = snapshot.index, snapshot.term, snapshot.data, snapshotTimeout
			log.Printf("sending snapshot %d to n%d", snapshot.index, p.id)
		}
		p.sentAt = time.Now()
		reply, err := p.rpcs.call(request, timeout)
		if err != nil && reachable {
			log.Printf("cannot reach n%d: %v", p.id, err)
		}
		if reachable = err == nil; !reachable {
			time.Sleep(heartbeatInterval)
		} else if more := n.handleReply(p, request, reply, round); !more {
			heartbeat.Reset(heartbeatInterval)
			select {
			case <-signal:
			case <-heartbeat.C:
			}
		}
	}
}

func (n *node) nextRequest(p *peer) message {
	m := message{kind: appendEntries, from: n.id, term: n.term, commit: n.commit}
	if t := n.transfer; t != nil && t.target == p && !t.sent && p.match == n.log.last().index {
		m.kind, t.sent = timeoutNow, true
		return m
	}
	// Bug: the leader sends no snapshot to a follower that needs exactly the last compacted entry.
	if p.next <= n.log.base() && !bug("compaction-boundary", p.next == n.log.base()) {
		m.kind, m.index, m.logTerm = installSnapshot, n.log.base(), n.log.entries[0].term
		return m
	}
	m.index, m.logTerm = p.next-1, n.log.at(p.next-1).term
	for i, size := p.next, 0; i <= n.log.last().index && len(m.entries) < batchEntriesMax && size < batchBytesMax; i++ {
		m.entries = append(m.entries, n.log.at(i))
		size += len(n.log.at(i).data)
	}
	return m
}

// handleReply updates the progress of a peer, and reports whether the peer needs more entries.
func (n *node) handleReply(p *peer, request, reply message, round uint64) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	if reply.term > n.term {
		n.becomeFollower(reply.term)
	}
	if !n.leadsIn(request.term) {
		return false
	}
	// Bug: a late reply also confirms the reads that arrived after its request was sent.
	if bug("old-reply-confirms-read", round < n.readRound && time.Since(p.sentAt) > electionTimeout-heartbeatInterval) {
		round = n.readRound
	}
	p.active, p.readRound = true, round
	if reply.ok {
		// Bug: the leader credits the follower with its latest snapshot, which may be newer than the one it sent.
		if bug("reply-credits-newer-snapshot", request.kind == installSnapshot && n.snapshotIndex > request.index) {
			request.index = n.snapshotIndex
		}
		p.match = max(p.match, request.index+uint64(len(request.entries)))
		p.next = p.match + 1
		n.advanceCommit()
	} else {
		p.next = max(min(reply.index, request.index), p.match+1)
	}
	n.releaseReads()
	t := n.transfer
	return p.next <= n.log.last().index || t != nil && t.target == p && !t.sent
}

func (n *node) propose(command string) string {
	n.mu.Lock()
	if n.role != leader || n.transfer != nil {
		n.mu.Unlock()
		return notDone
	}
	answer := make(chan string, 1)
	n.proposals[n.appendEntry(command)] = proposal{n.term, answer}
	n.mu.Unlock()
	return await(answer)
}

// readIndex returns "ok" once the state machine has all writes that were acknowledged before the call.
func (n *node) readIndex() string {
	n.mu.Lock()
	if n.role != leader {
		n.mu.Unlock()
		return notDone
	}
	n.readRound++
	r := read{n.readRound, max(n.commit, n.noOpIndex), make(chan string, 1)}
	// Bug: a new leader reads at its commit index before it has committed an entry of its own term.
	if bug("read-before-no-op", n.commit+1 < n.noOpIndex) {
		r.index = n.commit
	}
	n.reads = append(n.reads, r)
	n.wakePeers()
	n.mu.Unlock()
	return await(r.answer)
}

func (n *node) releaseReads() {
	for len(n.reads) > 0 {
		r := n.reads[0]
		if n.applied < r.index || !n.hasQuorum(func(p *peer) bool { return p.readRound >= r.round }) {
			return
		}
		r.answer <- "ok"
		n.reads = n.reads[1:]
	}
}

// transferTo begins to hand the leadership to a node, or to the first peer if that node is the leader.
// The leader refuses writes meanwhile, so that the target can catch up.
func (n *node) transferTo(id uint64) string {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.role != leader || n.transfer != nil {
		return notDone
	}
	t := &transfer{target: n.peers[0]}
	if id != n.id {
		t.target = n.peer(id)
	}
	log.Printf("transferring the leadership to n%d", t.target.id)
	n.transfer = t
	wake(t.target.signal)
	time.AfterFunc(2*electionTimeout, func() {
		n.mu.Lock()
		defer n.mu.Unlock()
		// Bug: the leader never gives up a transfer once it has tried to send TimeoutNow.
		if n.transfer == t && !bug("transfer-never-ends", t.sent) {
			log.Print("the transfer has timed out")
			n.transfer = nil
		}
	})
	return "ok"
}
