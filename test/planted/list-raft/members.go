package main

import (
	"log"
	"slices"
	"strconv"
	"strings"
)

// The members are a text with one of these letters for each node. They change one at a time, and a node uses the last ones
// in its log (Raft thesis §4.1).
const (
	voter   = 'v'
	learner = 'l'
	absent  = 'a'
)

func allVoters(count int) string { return strings.Repeat(string(voter), count) }

func (e entry) hasMembers() bool { return e.members != "" }

func (n *node) isVoter(id int) bool { return n.members[id-1] == voter }

// hasQuorum reports whether the condition holds for most voters.
func (n *node) hasQuorum(holds func(id int) bool) bool {
	count := 0
	for id := 1; id <= len(n.members); id++ {
		if n.isVoter(id) && holds(id) {
			count++
		}
	}
	return 2*count > strings.Count(n.members, string(voter))
}

func (n *node) membersAt(index int) string {
	for ; index > n.snapshot.index; index-- {
		if e := n.at(index); e.hasMembers() {
			return e.members
		}
	}
	return n.snapshot.members
}

// mayCampaign also holds while the node's own removal is not committed, because it may have the only complete log.
func (n *node) mayCampaign() bool {
	return n.isVoter(n.id) || n.membersAt(n.commit)[n.id-1] == voter ||
		slices.ContainsFunc(n.after(n.commit), func(e entry) bool { return e.hasMembers() && e.members[n.id-1] == voter })
}

// ticket names the last change of this leader.
func (n *node) ticket() string { return strconv.Itoa(n.term) + "." + strconv.Itoa(n.lead.changeIndex) }

func (n *node) changeMember(id int, status byte, ticket string, result future) {
	members := n.members[:id-1] + string(status) + n.members[id:]
	if ticket != n.ticket() || n.commit < n.lead.changeIndex || !strings.ContainsRune(members, voter) {
		result <- notDone
		return
	}
	n.lead.changeIndex = n.last().index + 1
	if members == n.members {
		n.propose(entry{}, result)
		return
	}
	log.Printf("changing the members from %s to %s", n.members, members)
	n.members = members
	n.updateFollowers()
	n.propose(entry{members: members}, result)
}

// updateFollowers starts and stops replications, so that each other member has one.
func (n *node) updateFollowers() {
	for id := 1; id <= len(n.members); id++ {
		switch f, isWanted := n.lead.followers[id], id != n.id && n.members[id-1] != absent; {
		case !isWanted && f != nil:
			f.stop()
		// Bug: the leader takes the stopped replication of a removed member for a running one.
		case isWanted && (f == nil || f.isStopped && !bug("returned-member-gets-nothing", true)):
			n.lead.followers[id] = n.startFollower(id)
		}
	}
}
