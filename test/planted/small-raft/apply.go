package main

import (
	"cmp"
	"hash/crc32"
	"log"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
)

// The protocol uses this word for the value of a missing key.
const missing = "-"

// A stateMachine has its own mutex, so that Raft goes on while it applies entries or encodes a snapshot.
type stateMachine struct {
	mu          sync.Mutex
	index, term uint64 // These name the last applied entry.
	revision    uint64 // This number counts the changes of values.
	values      map[string]string
}

func (s *stateMachine) get(key string) string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return cmp.Or(s.values[key], missing)
}

// apply executes "put KEY VALUE" or "cas KEY VALUE EXPECTED", and returns the answer for the client.
func (s *stateMachine) apply(e entry) string {
	s.mu.Lock()
	defer s.mu.Unlock()
	// Bug: the apply goroutine goes on with its batch after the node has installed a newer snapshot.
	if e.index <= s.index && !bug("apply-after-install", true) {
		return unknown
	}
	s.index, s.term = e.index, e.term
	words := strings.Split(e.data, " ")
	if e.data == "" || words[0] == "cas" && cmp.Or(s.values[words[1]], missing) != words[3] {
		return "ok false"
	}
	s.values[words[1]] = words[2]
	s.revision++
	return "ok true"
}

func (s *stateMachine) snapshot() entry {
	s.mu.Lock()
	defer s.mu.Unlock()
	b := appendNumbers(nil, s.revision)
	for _, key := range slices.Sorted(maps.Keys(s.values)) {
		b = appendText(appendText(b, key), s.values[key])
	}
	return entry{s.index, s.term, string(b)}
}

// digest returns a checksum of the revision and all values.
func (s *stateMachine) digest() string {
	return strconv.FormatUint(uint64(crc32.ChecksumIEEE([]byte(s.snapshot().data))), 16)
}

// restore replaces the state machine with a snapshot. The caller holds the mutex of the node.
func (n *node) restore(snapshot entry) {
	s, d := &n.store, decoder(snapshot.data)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.index, s.term, s.revision, s.values = snapshot.index, snapshot.term, d.number(), map[string]string{}
	for len(d) > 0 {
		key := d.text()
		s.values[key] = d.text()
	}
	n.commit, n.applied, n.snapshotIndex = snapshot.index, snapshot.index, snapshot.index
	maps.DeleteFunc(n.proposals, func(index uint64, _ proposal) bool { return index <= snapshot.index })
}

func (n *node) applyLoop() {
	for range n.applySignal {
		n.mu.Lock()
		batch := n.log.slice(n.applied+1, n.commit)
		n.mu.Unlock()
		for _, e := range batch {
			n.finish(e, n.store.apply(e))
		}
	}
}

// finish answers the calls that wait for an applied entry.
func (n *node) finish(e entry, answer string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.applied = max(n.applied, e.index)
	if p, ok := n.proposals[e.index]; ok {
		// Another leader may have replaced the proposed entry.
		if p.term != e.term {
			answer = notDone
		}
		p.answer <- answer
		delete(n.proposals, e.index)
	}
	n.releaseReads()
	if n.applied >= n.snapshotIndex+snapshotEvery {
		wake(n.snapshotSignal)
	}
}

func (n *node) snapshotLoop() {
	for range n.snapshotSignal {
		n.mu.Lock()
		due := n.applied >= n.snapshotIndex+snapshotEvery
		n.mu.Unlock()
		if due {
			n.takeSnapshot()
		}
	}
}

// takeSnapshot writes the state to a file without the mutex of the node, and then compacts the log.
func (n *node) takeSnapshot() {
	n.snapshotMu.Lock()
	defer n.snapshotMu.Unlock()
	snapshot := n.store.snapshot()
	// Bug: the snapshot gets its index in a second step, so it can claim entries that its data lacks.
	n.store.mu.Lock()
	if bug("snapshot-index-read-later", snapshot.index != n.store.index) {
		snapshot.index, snapshot.term = n.store.index, n.store.term
	}
	n.store.mu.Unlock()
	writeFile("snapshot.tmp", snapshot)

	n.mu.Lock()
	defer n.mu.Unlock()
	// The node may have installed a newer snapshot meanwhile.
	if snapshot.index <= n.snapshotIndex {
		// Bug: the node's own snapshot replaces the file of a newer one from the leader.
		if bug("own-snapshot-replaces-newer", snapshot.index < n.snapshotIndex) {
			rename("snapshot.tmp", "snapshot")
		}
		return
	}
	rename("snapshot.tmp", "snapshot")
	n.snapshotIndex = snapshot.index
	n.log.compact(snapshot.index)
	log.Printf("took snapshot %d, and the log starts after %d", snapshot.index, n.log.base())
}
