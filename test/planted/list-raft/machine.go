package main

import (
	"cmp"
	"maps"
	"slices"
	"strings"
)

// A committed entry has a result only at the node that has proposed it.
type committed struct {
	entry
	result future
}

// A stateMachine runs its tasks in order, and never waits for another goroutine.
type stateMachine struct {
	tasks       chan func()
	snapshotDue chan struct{}

	// Only its tasks use the other fields.
	lists         map[string][]byte // Each item begins with "=".
	applied       entry             // It has the members of that moment, and no data.
	capturedIndex int
}

func newStateMachine() *stateMachine {
	return &stateMachine{tasks: make(chan func(), 8), snapshotDue: make(chan struct{}, 1)}
}

func (s *stateMachine) run() {
	for task := range s.tasks {
		task()
	}
}

func (s *stateMachine) apply(batch []committed) {
	for _, c := range batch {
		s.add(c.data)
		s.applied = entry{index: c.index, term: c.term, members: cmp.Or(c.members, s.applied.members)}
		if c.result != nil {
			c.result <- done
		}
	}
	isDue := s.applied.index >= s.capturedIndex+snapshotEvery
	// Bug: the state machine waits for the goroutine of the snapshots, which may be waiting for a capture.
	if isDue && !wake(s.snapshotDue) && bug("snapshot-signal-blocks", true) {
		s.snapshotDue <- struct{}{}
	}
}

func (s *stateMachine) add(line string) {
	if list, items, ok := strings.Cut(line, " "); ok {
		s.lists[list] = append(s.lists[list], items...)
	}
}

// capture returns a snapshot with one line for each list.
func (s *stateMachine) capture() entry {
	var lines []string
	for _, list := range slices.Sorted(maps.Keys(s.lists)) {
		lines = append(lines, list+" "+string(s.lists[list]))
	}
	s.capturedIndex = s.applied.index
	return entry{s.applied.index, s.applied.term, s.applied.members, strings.Join(lines, "\n")}
}

func (s *stateMachine) restore(snapshot entry) {
	s.lists = map[string][]byte{}
	for _, line := range strings.Split(snapshot.data, "\n") {
		s.add(line)
	}
	snapshot.data = ""
	s.applied, s.capturedIndex = snapshot, snapshot.index
}
