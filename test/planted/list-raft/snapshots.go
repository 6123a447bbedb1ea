package main

import "log"

// runSnapshots stores the state of the state machine, and then lets the main loop compact the log.
func (n *node) runSnapshots() {
	captured := make(chan entry, 1)
	for range n.machine.snapshotDue {
		n.machine.tasks <- func() { captured <- n.machine.capture() }
		snapshot := <-captured
		err := writeFile("snapshot.own", message{entries: []entry{snapshot}})
		// Bug: an incomplete file replaces the last snapshot.
		if err != nil && !bug("unwritten-snapshot-counts", true) {
			log.Printf("skipping the snapshot %d: %v", snapshot.index, err)
			continue
		}
		n.inMainLoop(func() { n.compact(snapshot) })
	}
}

func (n *node) compact(snapshot entry) {
	if snapshot.index <= n.snapshot.index {
		return
	}
	rename("snapshot.own", "snapshot")
	n.snapshot = snapshot
	if base := snapshot.index - trailingEntries; base > n.base() {
		n.rewrite(n.at(base))
	}
	log.Printf("took the snapshot %d", snapshot.index)
}

// addChunk turns the message into the follower's next chunk. Even a small snapshot has several. The members come first.
func (n *node) addChunk(f *follower, m *message) {
	if f.offset == 0 {
		f.snapshot = n.snapshot
	}
	source := f.snapshot
	// Bug: the leader reads each chunk from its newest snapshot.
	if bug("chunks-of-two-snapshots", source.index != n.snapshot.index) {
		source = n.snapshot
	}
	data := source.members + source.data
	end := min(len(data), f.offset+min(len(data)/4+1, chunkBytesMax))
	m.kind, m.index, m.logTerm, m.offset, m.data = chunk, f.snapshot.index, f.snapshot.term, f.offset, data[f.offset:end]
	if end == len(data) {
		m.kind = lastChunk
	}
}

// handleChunk returns the kind of the reply. Snapshots with the same index have the same bytes at all nodes.
func (n *node) handleChunk(m message) int {
	if m.index <= n.commit || n.has(m.index, m.logTerm) {
		return accepted
	}
	// Bug: the chunks of an interrupted snapshot stay, so the node refuses each later one.
	if m.offset == 0 && !bug("partial-snapshot-stays", n.incoming.data != "") {
		n.incoming = entry{index: m.index, term: m.logTerm}
	}
	if m.index != n.incoming.index || m.offset != len(n.incoming.data) {
		return refused
	}
	n.incoming.data += m.data
	if m.kind == chunk {
		return wantsNextChunk
	}
	snapshot := entry{m.index, m.logTerm, n.incoming.data[:len(n.members)], n.incoming.data[len(n.members):]}
	n.incoming = entry{}
	must(writeFile("snapshot.received", message{entries: []entry{snapshot}}))
	rename("snapshot.received", "snapshot")
	n.restore(snapshot)
	// Bug: the node misses the changes of members that the snapshot covers.
	if !bug("install-keeps-members", n.members != snapshot.members) {
		n.members = snapshot.members
	}
	log.Printf("installed the snapshot %d", snapshot.index)
	return accepted
}

// restore lets the log and the state machine begin at a stored snapshot.
func (n *node) restore(snapshot entry) {
	n.rewrite(snapshot)
	n.snapshot, n.commit = snapshot, snapshot.index
	clear(n.proposals)
	n.machine.tasks <- func() { n.machine.restore(snapshot) }
}
