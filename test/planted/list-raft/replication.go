package main

import (
	"slices"
	"time"
)

// A follower is the leader's view of another member.
type follower struct {
	id          int
	work, ended chan struct{}

	// Only the main loop uses the other fields.
	next, match              int
	sentRound, answeredRound int
	heardAt                  time.Time
	isSuccessor, isStopped   bool
	snapshot                 entry // The follower has received its data up to offset.
	offset                   int
}

func (n *node) startFollower(id int) *follower {
	f := &follower{id: id, next: n.last().index + 1, heardAt: time.Now()}
	f.work, f.ended = make(chan struct{}, 1), make(chan struct{})
	go n.replicate(f)
	return f
}

func (f *follower) stop() {
	f.isStopped = true
	// Bug: the main loop waits until the snapshot is released, but the replication needs the main loop in order to end.
	if bug("stop-waits-for-replication", f.offset > 0) {
		<-f.ended
	}
}

// replicate sends one request at a time.
func (n *node) replicate(f *follower) {
	defer close(f.ended)
	peer := link{address: n.addresses[f.id-1]}
	defer peer.close()
	for heartbeat := time.NewTimer(0); ; heartbeat.Reset(heartbeatInterval) {
		select {
		case <-f.work:
		case <-heartbeat.C:
		}
		var request *message
		n.inMainLoop(func() { request = n.nextRequest(f) })
		if request == nil {
			return
		}
		if reply, err := peer.call(*request); err == nil {
			n.tasks <- func() { n.handleReply(f, *request, reply) }
		} else {
			n.tasks <- func() { f.offset = 0 }
			time.Sleep(heartbeatInterval)
		}
	}
}

// nextRequest returns nil if the replication must end.
func (n *node) nextRequest(f *follower) *message {
	if f.isStopped {
		return nil
	}
	f.sentRound = n.lead.round
	m := &message{kind: appendEntries, from: n.id, term: n.term, commit: n.commit}
	if f.next <= n.base() {
		n.addChunk(f, m)
		return m
	}
	missing := n.after(f.next - 1)
	m.index, m.logTerm = f.next-1, n.at(f.next-1).term
	m.entries = slices.Clone(missing[:min(len(missing), batchEntriesMax)])
	if f.isSuccessor && len(missing) <= batchEntriesMax {
		m.kind = handOver
	}
	return m
}

func (n *node) handleReply(f *follower, request, reply message) {
	n.observeTerm(reply.term, f.id)
	if f.isStopped {
		return
	}
	f.heardAt, f.answeredRound, f.offset = time.Now(), f.sentRound, 0
	switch {
	case reply.kind == wantsNextChunk:
		f.offset = request.offset + len(request.data)
	case reply.kind == accepted:
		f.match = request.index + len(request.entries)
		f.next = f.match + 1
	case reply.index > 0:
		f.next = reply.index
	default:
		// The snapshot begins again with the next heartbeat.
		return
	}
	if f.next <= n.last().index {
		wake(f.work)
	}
	n.advance()
}
