package main

import (
	"bytes"
	"errors"
	"log"
	"os"
	"slices"
)

// An entry has new members, an item for a list, or neither. A snapshot is an entry with the members and all lists.
type entry struct {
	index, term   int
	members, data string
}

// A journal holds the term, the vote and the log. Each record of its file has the term, the vote, and entries that replace
// those from their index on.
type journal struct {
	term, votedFor int
	entries        []entry // The first entry is the base: only its index and term count.
	file           *os.File
}

func (j *journal) base() int          { return j.entries[0].index }
func (j *journal) last() entry        { return j.entries[len(j.entries)-1] }
func (j *journal) at(index int) entry { return j.entries[index-j.base()] }

// after returns the entries behind that index, without copying them.
func (j *journal) after(index int) []entry { return j.entries[index+1-j.base():] }

func (j *journal) has(index, term int) bool {
	return index >= j.base() && index <= j.last().index && j.at(index).term == term
}

func (j *journal) put(entries ...entry) {
	if len(entries) > 0 && len(j.entries) > 0 {
		j.entries = j.entries[:entries[0].index-j.base()]
	}
	j.entries = append(j.entries, entries...)
}

func (j *journal) record(entries []entry) message {
	return message{term: j.term, from: j.votedFor, entries: entries}
}

// save makes the term, the vote and these entries durable.
func (j *journal) save(entries ...entry) {
	must(j.record(entries).writeTo(j.file))
	must(j.file.Sync())
}

// rewrite replaces the file atomically. The log keeps only the entries that follow the new base.
func (j *journal) rewrite(base entry) {
	var kept []entry
	if j.has(base.index, base.term) {
		kept = j.after(base.index)
	}
	j.entries = slices.Concat([]entry{{index: base.index, term: base.term}}, kept)
	must(writeFile("journal.tmp", j.record(j.entries)))
	rename("journal.tmp", "journal")
	if j.file != nil {
		must(j.file.Close())
	}
	var err error
	j.file, err = os.OpenFile("journal", os.O_WRONLY|os.O_APPEND, 0)
	must(err)
}

func writeFile(name string, record message) error {
	file, err := os.Create(name)
	if err != nil {
		return err
	}
	return errors.Join(record.writeTo(file), file.Sync(), file.Close())
}

func rename(from, to string) {
	must(os.Rename(from, to))
	directory, err := os.Open(".")
	must(err)
	must(errors.Join(directory.Sync(), directory.Close()))
}

// readFile returns the records before the first torn one. A missing file has one record with the initial entry.
func readFile(name string, initial entry) (records []message) {
	b, err := os.ReadFile(name)
	if errors.Is(err, os.ErrNotExist) {
		return []message{{entries: []entry{initial}}}
	}
	must(err)
	for reader := bytes.NewReader(b); ; {
		record, err := readMessage(reader)
		if err != nil && len(records) == 0 {
			log.Fatalf("fatal: the file %s is corrupt", name)
		} else if err != nil {
			return records
		}
		records = append(records, record)
	}
}

// load restores the node from its files.
func (n *node) load() {
	initial := allVoters(len(n.addresses))
	for _, record := range readFile("journal", entry{}) {
		n.term, n.votedFor = record.term, record.from
		n.put(record.entries...)
	}
	// This also rewrites the journal, which removes a torn tail and stores again any record whose sync has failed.
	n.restore(readFile("snapshot", entry{members: initial})[0].entries[0])
	n.members = n.membersAt(n.last().index)
	// Bug: the start looks for members only in the log, and otherwise takes those of the command line.
	if bug("start-forgets-members", n.members != initial && !slices.ContainsFunc(n.entries, entry.hasMembers)) {
		n.members = initial
	}
	log.Printf("started in term %d with snapshot %d and last entry %d", n.term, n.snapshot.index, n.last().index)
}
