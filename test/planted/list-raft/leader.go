package main

import (
	"log"
	"slices"
	"strconv"
	"strings"
	"time"
)

// A leadership is the state of a leader in one term.
type leadership struct {
	followers   map[int]*follower
	firstIndex  int // This is the no-op that begins the term.
	changeIndex int // The members cannot change until this entry is committed.
	round       int // Each read begins a round of heartbeats.
	reads       []indexRead
}

// An indexRead gets its index when a quorum has answered its round.
type indexRead struct {
	round, index int
	result       future
}

// A leader takes no proposals during a transfer.
type transfer struct {
	target int
	result future
}

func (n *node) becomeLeader() {
	log.Printf("leading in term %d with the members %s", n.term, n.members)
	n.ballot++
	last := n.last().index
	n.lead = &leadership{followers: map[int]*follower{}, firstIndex: last + 1, changeIndex: last + 1}
	n.leader.Store(int64(n.id))
	n.updateFollowers()
	n.propose(entry{}, newFuture())
	n.publishAfter(last)
}

// handleCalls takes all waiting calls, so that they share one sync.
func (n *node) handleCalls(first call) {
	if n.lead == nil {
		first.result <- notDone
		return
	}
	last := n.last().index
	n.handleCall(first)
	for range len(n.calls) {
		n.handleCall(<-n.calls)
	}
	n.publishAfter(last)
}

func (n *node) handleCall(c call) {
	switch words := strings.Split(c.line, " "); {
	case words[0] == "read-index":
		n.lead.round++
		n.lead.reads = append(n.lead.reads, indexRead{n.lead.round, max(n.commit, n.lead.firstIndex), c.result})
	case words[0] == "ticket":
		c.result <- done + n.ticket()
	case n.transfer != nil:
		c.result <- notDone
	case words[0] == "append":
		n.propose(entry{data: words[1] + " " + words[2]}, c.result)
	case words[0] == "change":
		n.changeMember(number(words[1]), words[2][0], words[3], c.result)
	case words[0] == "transfer":
		n.beginTransfer(number(words[1]), c.result)
	default:
		c.result <- notDone
	}
}

func (n *node) propose(e entry, result future) {
	e.index, e.term = n.last().index+1, n.term
	n.put(e)
	n.proposals[e.index] = proposal{e.term, result}
}

// publishAfter saves the entries behind that index, and lets the followers have them.
func (n *node) publishAfter(index int) {
	if added := n.after(index); len(added) > 0 {
		n.save(added...)
	}
	for _, f := range n.lead.followers {
		wake(f.work)
	}
	n.advance()
}

// hasFollowers reports whether the leader has a quorum with the followers for which the condition holds.
func (n *node) hasFollowers(holds func(*follower) bool) bool {
	return n.hasQuorum(func(id int) bool { return id == n.id || holds(n.lead.followers[id]) })
}

// advance commits the entries and answers the reads that have a quorum.
func (n *node) advance() {
	for index := n.last().index; index > n.commit && index >= n.lead.firstIndex; index-- {
		if n.hasFollowers(func(f *follower) bool { return f.match >= index }) {
			n.commitTo(index)
		}
	}
	n.lead.reads = slices.DeleteFunc(n.lead.reads, func(r indexRead) bool {
		isConfirmed := n.hasFollowers(func(f *follower) bool { return f.answeredRound >= r.round })
		if isConfirmed {
			r.result <- done + strconv.Itoa(r.index)
		}
		return isConfirmed
	})
	if !n.isVoter(n.id) && n.commit >= n.lead.changeIndex {
		n.stepDown(n.id)
	}
}

// beginTransfer hands over to the target, or to the next node if the target is the leader itself.
func (n *node) beginTransfer(target int, result future) {
	if target == n.id {
		target = n.id%len(n.members) + 1
	}
	if !n.isVoter(target) {
		result <- notDone
		return
	}
	log.Printf("transferring the leadership to node %d", target)
	lead, f := n.lead, n.lead.followers[target]
	n.transfer, f.isSuccessor = &transfer{target, result}, true
	time.AfterFunc(2*electionTimeout, func() {
		n.tasks <- func() {
			if n.lead == lead {
				f.isSuccessor = false
				n.endTransfer(unknown)
			}
		}
	})
}

func (n *node) endTransfer(answer string) {
	n.transfer.result <- answer
	n.transfer = nil
}
