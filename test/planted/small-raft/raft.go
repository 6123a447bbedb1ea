package main

import (
	"log"
	"math/rand/v2"
	"sync"
	"time"
)

type role int

const (
	follower role = iota
	preCandidate
	candidate
	leader
)

type node struct {
	id      uint64
	peers   []*peer
	preVote bool
	store   stateMachine

	syncSignal, applySignal, snapshotSignal chan struct{}
	snapshotMu                              sync.Mutex // The node takes one snapshot at a time.

	mu                             sync.Mutex // This mutex guards the fields below, and the progress of the peers.
	role                           role
	term, vote, leader             uint64 // The node id 0 means none.
	loadedTerm                     uint64 // The node has started in this term.
	log                            raftLog
	commit, applied, snapshotIndex uint64
	deadline                       time.Time // At this time a follower campaigns, and a leader checks its quorum.
	heardLeader                    time.Time
	election                       int // This number identifies the current round of votes or pre-votes.
	votes                          map[uint64]bool
	proposals                      map[uint64]proposal

	// Only a leader uses these fields.
	noOpIndex uint64
	readRound uint64
	reads     []read
	transfer  *transfer
}

func startNode(id uint64, addresses []string, preVote bool) *node {
	n := &node{id: id, preVote: preVote, proposals: map[uint64]proposal{}}
	n.syncSignal, n.applySignal, n.snapshotSignal = make(chan struct{}, 1), make(chan struct{}, 1), make(chan struct{}, 1)
	for i, address := range addresses {
		if uint64(i+1) != id {
			n.peers = append(n.peers, &peer{id: uint64(i + 1), rpcs: newPool(address), calls: newPool(address)})
		}
	}
	n.load()
	n.resetTimer()
	go n.timerLoop()
	go n.syncLoop()
	go n.applyLoop()
	go n.snapshotLoop()
	return n
}

func (n *node) peer(id uint64) *peer {
	for _, p := range n.peers {
		if p.id == id {
			return p
		}
	}
	return nil
}

// hasQuorum reports whether this node and the peers that satisfy the condition are a majority.
func (n *node) hasQuorum(condition func(*peer) bool) bool {
	count := 1
	for _, p := range n.peers {
		if condition(p) {
			count++
		}
	}
	return 2*count > len(n.peers)+1
}

func (n *node) resetTimer() { n.deadline = time.Now().Add(electionTimeout + rand.N(electionTimeout)) }

func (n *node) timerLoop() {
	for {
		n.mu.Lock()
		if !time.Now().Before(n.deadline) {
			if n.role == leader {
				n.checkQuorum()
			} else {
				n.campaign(n.preVote)
			}
		}
		wait := time.Until(n.deadline)
		n.mu.Unlock()
		time.Sleep(wait)
	}
}

func (n *node) becomeFollower(term uint64) {
	if n.role == leader {
		log.Printf("stepping down in term %d", n.term)
		for _, r := range n.reads {
			r.answer <- notDone
		}
		n.reads, n.transfer = nil, nil
		n.wakePeers()
		n.resetTimer()
	}
	n.role, n.leader = follower, 0
	n.election++
	if term > n.term {
		n.term, n.vote = term, 0
		n.saveTerm()
	}
}

func (n *node) campaign(preVote bool) {
	last := n.log.last()
	request := message{kind: requestPreVote, from: n.id, term: n.term + 1, index: last.index, logTerm: last.term}
	n.leader = 0
	n.role, n.votes = preCandidate, map[uint64]bool{}
	n.election++
	if !preVote {
		request.kind, n.role, n.term, n.vote = requestVote, candidate, n.term+1, n.id
		n.saveTerm()
		log.Printf("starting an election in term %d", n.term)
	}
	n.resetTimer()
	for _, p := range n.peers {
		go n.askForVote(p, request, n.election)
	}
}

// askForVote repeats the request until the peer answers or the election ends.
func (n *node) askForVote(p *peer, request message, election int) {
	reply, err := p.rpcs.call(request, rpcTimeout)
	n.mu.Lock()
	defer n.mu.Unlock()
	if err != nil {
		if n.election == election {
			time.AfterFunc(heartbeatInterval, func() { n.askForVote(p, request, election) })
		}
		return
	}
	if reply.term > n.term {
		n.becomeFollower(reply.term)
	}
	current := n.election == election
	// Bug: a candidate counts a vote that it requested in an earlier term.
	if bug("old-vote-counted", request.kind == requestVote && !current && n.role == candidate && reply.ok) {
		current = n.role == candidate
	}
	if !current || !reply.ok {
		return
	}
	n.votes[p.id] = true
	if !n.hasQuorum(func(p *peer) bool { return n.votes[p.id] }) {
		return
	}
	if n.role == preCandidate {
		n.campaign(false)
	} else {
		n.becomeLeader()
	}
}

func (n *node) handleRequest(m message) (reply message) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if m.term > n.term && m.kind != requestPreVote {
		n.becomeFollower(m.term)
	}
	switch {
	case m.term < n.term: // The reply carries the newer term.
	case m.kind == requestPreVote:
		hasLeader := n.role == leader || n.leader != 0 && time.Since(n.heardLeader) < electionTimeout
		reply.ok = m.term > n.term && !hasLeader && n.isUpToDate(m)
	case m.kind == requestVote:
		reply.ok = n.handleVote(m)
	case m.kind == timeoutNow:
		n.campaign(false)
	default:
		if n.role != follower || n.leader != m.from {
			n.becomeFollower(m.term)
			n.leader = m.from
			log.Printf("following n%d in term %d", m.from, n.term)
		}
		if m.kind == appendEntries {
			reply.ok, reply.index = n.handleAppend(m)
		} else {
			n.handleSnapshot(entry{m.index, m.logTerm, m.data})
			reply.ok = true
		}
		n.heardLeader = time.Now()
		n.resetTimer()
	}
	reply.term = n.term
	return reply
}

// isUpToDate reports whether the candidate's log is at least as recent as that of this node.
func (n *node) isUpToDate(m message) bool {
	last := n.log.last()
	// Bug: a longer log wins the vote even if its last term is older.
	if bug("longer-log-wins", m.index > last.index && m.logTerm < last.term) {
		return true
	}
	return m.logTerm > last.term || m.logTerm == last.term && m.index >= last.index
}

func (n *node) handleVote(m message) bool {
	// Bug: a node forgets its vote when it restarts.
	hasRestarted := n.term == n.loadedTerm && n.log.last().term < n.term
	if bug("vote-not-saved", hasRestarted && n.vote != 0 && n.vote != m.from && n.vote != n.id && n.isUpToDate(m)) {
		n.vote, n.loadedTerm = 0, 0
	}
	if n.vote != 0 && n.vote != m.from || !n.isUpToDate(m) {
		return false
	}
	n.vote = m.from
	n.saveTerm()
	log.Printf("voting for n%d in term %d", m.from, n.term)
	n.resetTimer()
	return true
}

// handleAppend stores a batch. If the batch does not fit the log, it returns the index to try next.
func (n *node) handleAppend(m message) (ok bool, next uint64) {
	if m.index > n.log.last().index {
		return false, n.log.last().index + 1
	}
	// Entries before the base are committed, so they match those of the leader.
	if m.index >= n.log.base() && !n.log.has(m.index, m.logTerm) {
		// The leader can skip all uncommitted entries of the conflicting term.
		next = m.index
		for next > n.commit+1 && n.log.at(next-1).term == n.log.at(m.index).term {
			next--
		}
		return false, next
	}
	for i, e := range m.entries {
		// Bug: the follower truncates its log even if the batch matches, so a late batch removes newer entries.
		if e.index <= n.log.base() || n.log.has(e.index, e.term) && !bug("truncate-without-conflict", m.index+uint64(len(m.entries)) < n.log.last().index) {
			continue
		}
		if e.index <= n.log.last().index {
			n.log.truncate(e.index)
		}
		n.log.append(m.entries[i:]...)
		break
	}
	n.log.sync()
	matched := m.index + uint64(len(m.entries))
	// Bug: the follower also commits entries behind the batch, which the leader has not compared.
	if bug("commit-behind-batch", min(m.commit, n.log.last().index) > max(matched, n.commit)) {
		matched = n.log.last().index
	}
	n.commitTo(min(m.commit, matched))
	return true, 0
}

func (n *node) handleSnapshot(snapshot entry) {
	known := snapshot.index <= n.commit || n.log.has(snapshot.index, snapshot.term)
	// Bug: the follower keeps its log if that reaches the snapshot's index, without a comparison of the terms.
	if bug("snapshot-matched-by-index", !known && snapshot.index <= n.log.last().index) {
		known = snapshot.index <= n.log.last().index
	}
	// Bug: the follower installs a late snapshot although its log is already ahead of it.
	if bug("late-snapshot-installed", known && snapshot.index >= n.snapshotIndex && n.log.last().index > snapshot.index) {
		known = false
	}
	if known {
		n.log.sync()
		n.commitTo(snapshot.index)
		return
	}
	log.Printf("installing snapshot %d", snapshot.index)
	writeFile("snapshot.received", snapshot)
	rename("snapshot.received", "snapshot")
	n.log.rewrite([]entry{snapshot})
	n.restore(snapshot)
}

func (n *node) commitTo(index uint64) {
	if index > n.commit {
		n.commit = index
		wake(n.applySignal)
	}
}

func (n *node) hasNoLeader() bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.leader == 0
}
