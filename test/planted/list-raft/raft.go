package main

import (
	"log"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"time"
)

// A call is a line that only a leader can answer.
type call struct {
	line   string
	result future
}

// A proposal waits until its index is committed.
type proposal struct {
	term   int
	result future
}

// A localRead waits until its index is committed.
type localRead struct {
	index   int
	list    string
	result  future
	beganAt time.Time
}

type node struct {
	id        int
	addresses []string
	leader    atomic.Int64 // It is 0 if the node knows none.
	calls     chan call
	tasks     chan func()
	machine   *stateMachine

	// Only the main loop uses the other fields.
	journal
	members   string
	commit    int
	snapshot  entry
	incoming  entry // These are the chunks that the node has received.
	timer     *time.Timer
	heardAt   time.Time
	ballot    int         // Votes count only while this number stays the same.
	lead      *leadership // It is nil unless the node leads.
	transfer  *transfer
	proposals map[int]proposal
	reads     []localRead
}

func newNode(id int, addresses []string) *node {
	return &node{
		id:        id,
		addresses: addresses,
		calls:     make(chan call, 64),
		tasks:     make(chan func()),
		machine:   newStateMachine(),
		timer:     time.NewTimer(electionTimeout),
		proposals: map[int]proposal{},
	}
}

// run is the main loop. The whole log is durable between two of its steps.
func (n *node) run() {
	for n.resetTimer(); ; {
		select {
		case task := <-n.tasks:
			task()
		case first := <-n.calls:
			n.handleCalls(first)
		case <-n.timer.C:
			n.handleTimeout()
			n.resetTimer()
		}
	}
}

// inMainLoop returns when the main loop has run the task.
func (n *node) inMainLoop(task func()) {
	finished := make(chan struct{})
	n.tasks <- func() {
		task()
		close(finished)
	}
	<-finished
}

func (n *node) submit(line string) string {
	result := newFuture()
	select {
	case n.calls <- call{line, result}:
		return result.await()
	default:
		return notDone
	}
}

func (n *node) resetTimer() { n.timer.Reset(electionTimeout + rand.N(electionTimeout)) }

func (n *node) handleTimeout() {
	if n.lead == nil {
		n.leader.Store(0)
		if n.mayCampaign() {
			n.campaign(preVote)
		}
	} else if !n.hasFollowers(func(f *follower) bool { return time.Since(f.heardAt) < 2*electionTimeout }) {
		n.stepDown(n.id)
	}
}

func (n *node) campaign(kind int) {
	request := message{kind: kind, from: n.id, term: n.term + 1, index: n.last().index, logTerm: n.last().term}
	if kind == vote {
		n.term, n.votedFor = request.term, n.id
		n.leader.Store(0)
		n.save()
		n.resetTimer()
	}
	n.ballot++
	ballot, granted := n.ballot, map[int]bool{}
	count := func(id int) {
		granted[id] = true
		switch {
		case n.ballot != ballot || !n.hasQuorum(func(id int) bool { return granted[id] }):
		case kind == preVote:
			n.campaign(vote)
		default:
			n.becomeLeader()
		}
	}
	for id := 1; id <= len(n.members); id++ {
		if id != n.id && n.isVoter(id) {
			go n.requestVote(id, request, count)
		}
	}
	count(n.id)
}

func (n *node) requestVote(id int, request message, count func(id int)) {
	peer := link{address: n.addresses[id-1]}
	defer peer.close()
	if reply, err := peer.call(request); err == nil {
		n.tasks <- func() {
			n.observeTerm(reply.term, id)
			if reply.kind == accepted {
				count(id)
			}
		}
	}
}

func (n *node) observeTerm(term, from int) {
	if term > n.term {
		n.stepDown(from)
		n.term, n.votedFor = term, 0
		n.save()
	}
}

func (n *node) handleRequest(m message) (reply message) {
	isUpToDate := m.logTerm > n.last().term || m.logTerm == n.last().term && m.index >= n.last().index
	if m.kind == preVote {
		if m.term > n.term && isUpToDate && n.lead == nil && time.Since(n.heardAt) >= electionTimeout {
			reply.kind = accepted
		}
		return reply
	}
	n.observeTerm(m.term, m.from)
	if m.term < n.term || m.kind == vote && (!isUpToDate || n.votedFor != 0 && n.votedFor != m.from) {
		return message{kind: refused}
	}
	n.ballot++
	switch m.kind {
	case vote:
		n.votedFor = m.from
		n.save()
		reply.kind = accepted
	case appendEntries, handOver:
		n.leader.Store(int64(m.from))
		reply = n.handleAppend(m)
	case chunk, lastChunk:
		n.leader.Store(int64(m.from))
		reply.kind = n.handleChunk(m)
	}
	n.heardAt = time.Now()
	n.resetTimer()
	if m.kind == handOver && reply.kind == accepted {
		n.campaign(vote)
	}
	return reply
}

func (n *node) handleAppend(m message) message {
	if m.index > n.last().index {
		return message{kind: refused, index: n.last().index + 1}
	}
	if m.index > n.commit && !n.has(m.index, m.logTerm) {
		return message{kind: refused, index: n.commit + 1}
	}
	isNew := func(e entry) bool { return e.index > n.commit && !n.has(e.index, e.term) }
	if first := slices.IndexFunc(m.entries, isNew); first >= 0 {
		added := m.entries[first:]
		dropsMembers := slices.ContainsFunc(n.after(added[0].index-1), entry.hasMembers)
		n.put(added...)
		n.save(added...)
		// Bug: the node keeps the members of an entry that a new leader has replaced.
		if slices.ContainsFunc(added, entry.hasMembers) || dropsMembers && !bug("members-survive-truncation", true) {
			n.members = n.membersAt(n.last().index)
		}
	}
	n.commitTo(min(m.commit, m.index+len(m.entries)))
	return message{kind: accepted}
}

// commitTo passes the newly committed entries to the state machine, and then the reads that have waited for them.
func (n *node) commitTo(index int) {
	var batch []committed
	for ; n.commit < index; n.commit++ {
		e := n.at(n.commit + 1)
		p, isOwn := n.proposals[e.index]
		delete(n.proposals, e.index)
		// Bug: a proposal succeeds although the entry of another leader has taken its index.
		if isOwn && p.term != e.term && !bug("future-ignores-term", true) {
			p.result <- notDone
			p.result = nil
		}
		batch = append(batch, committed{e, p.result})
	}
	if len(batch) > 0 {
		n.machine.tasks <- func() { n.machine.apply(batch) }
	}
	n.releaseReads()
}

func (n *node) readAt(index int, list string, result future) {
	// Bug: a follower waits only for the entries that it already has.
	if bug("read-waits-for-own-log", index > n.last().index) {
		index = n.last().index
	}
	n.reads = append(n.reads, localRead{index, list, result, time.Now()})
	n.releaseReads()
}

func (n *node) releaseReads() {
	n.reads = slices.DeleteFunc(n.reads, func(r localRead) bool {
		if r.index > n.commit {
			return time.Since(r.beganAt) > callTimeout
		}
		n.machine.tasks <- func() { r.result <- done + string(n.machine.lists[r.list]) }
		return true
	})
}

// stepDown ends a campaign or a leadership because of that node.
func (n *node) stepDown(cause int) {
	n.ballot++
	n.leader.Store(0)
	if n.lead == nil {
		return
	}
	log.Printf("stepping down in term %d", n.term)
	for _, f := range n.lead.followers {
		f.stop()
	}
	for _, r := range n.lead.reads {
		r.result <- notDone
	}
	n.lead = nil
	// Bug: only the target's new term ends a transfer here. Otherwise the node refuses all writes when it leads again.
	if n.transfer != nil && !bug("transfer-survives-step-down", cause != n.transfer.target) {
		n.endTransfer(done)
	}
}
