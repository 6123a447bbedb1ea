package main

import (
	"encoding/binary"
	"errors"
	"hash/crc32"
	"log"
	"os"
	"slices"
	"sync"
)

// An entry without data is a no-op. A snapshot is stored as an entry whose data is the whole state.
type entry struct {
	index, term uint64
	data        string
}

func (e entry) appendTo(b []byte) []byte {
	return appendText(appendNumbers(b, e.index, e.term), e.data)
}
func (d *decoder) entry() entry { return entry{d.number(), d.number(), d.text()} }

// records encodes entries for a file. Each record has a length, a checksum and one entry.
func records(entries ...entry) (b []byte) {
	for _, e := range entries {
		start := len(b)
		b = e.appendTo(append(b, make([]byte, 8)...))
		binary.BigEndian.PutUint32(b[start:], uint32(len(b)-start-8))
		binary.BigEndian.PutUint32(b[start+4:], crc32.ChecksumIEEE(b[start+8:]))
	}
	return b
}

// readRecords returns the entries before the first invalid record. A missing file has one zero entry.
func readRecords(name string) (entries []entry) {
	b, err := os.ReadFile(name)
	if errors.Is(err, os.ErrNotExist) {
		return []entry{{}}
	}
	must(err)
	for len(b) >= 8 {
		end := 8 + int(binary.BigEndian.Uint32(b))
		if end == 8 || end > len(b) || crc32.ChecksumIEEE(b[8:end]) != binary.BigEndian.Uint32(b[4:]) {
			break
		}
		d := decoder(b[8:end])
		entries, b = append(entries, d.entry()), b[end:]
	}
	if len(entries) == 0 {
		log.Fatalf("fatal: the file %s is corrupt", name)
	}
	return entries
}

func writeFile(name string, entries ...entry) {
	file, err := os.Create(name)
	must(err)
	_, err = file.Write(records(entries...))
	must(err)
	must(file.Sync())
	must(file.Close())
}

func rename(from, to string) {
	must(os.Rename(from, to))
	syncPath(".")
}

func syncPath(name string) {
	file, err := os.Open(name)
	must(err)
	must(file.Sync())
	must(file.Close())
}

// saveTerm stores the term and the vote. The vote takes the place of the index in the record.
func (n *node) saveTerm() {
	writeFile("term.tmp", entry{index: n.vote, term: n.term})
	rename("term.tmp", "term")
}

// A raftLog holds the entries in memory and in the file "log". The mutex of the node guards it.
type raftLog struct {
	entries    []entry // The first entry is the base: it is compacted, and only its index and term count.
	durable    uint64  // The entries up to this index are synced.
	generation int     // This number grows whenever entries are removed.
	file       *os.File
	syncMu     sync.Mutex // The kernel reports a write error only once, so syncs must not overlap.
}

func (l *raftLog) base() uint64          { return l.entries[0].index }
func (l *raftLog) last() entry           { return l.entries[len(l.entries)-1] }
func (l *raftLog) at(index uint64) entry { return l.entries[index-l.base()] }

func (l *raftLog) has(index, term uint64) bool {
	return index >= l.base() && index <= l.last().index && l.at(index).term == term
}

// slice returns a copy of the entries from first to last, both included.
func (l *raftLog) slice(first, last uint64) []entry {
	return slices.Clone(l.entries[first-l.base() : last+1-l.base() : len(l.entries)])
}

func (l *raftLog) append(entries ...entry) {
	_, err := l.file.Write(records(entries...))
	must(err)
	l.entries = append(l.entries, entries...)
}

// syncFile needs no lock of the node. It skips a closed file, because rewrite has synced its replacement.
func (l *raftLog) syncFile(file *os.File) {
	l.syncMu.Lock()
	defer l.syncMu.Unlock()
	if err := file.Sync(); !errors.Is(err, os.ErrClosed) {
		must(err)
	}
}

func (l *raftLog) sync() {
	if l.durable != l.last().index {
		l.syncFile(l.file)
		l.durable = l.last().index
	}
}

// truncate removes the entries from index on. It syncs, so that no old record can reappear behind a new one.
func (l *raftLog) truncate(index uint64) {
	log.Printf("truncating the log from %d to %d", l.last().index, index-1)
	l.entries = l.entries[:index-l.base()]
	must(l.file.Truncate(int64(len(records(l.entries...)))))
	l.syncFile(l.file)
	l.durable = l.last().index
	l.generation++
}

// rewrite replaces the log atomically. The first of the entries becomes the base.
func (l *raftLog) rewrite(entries []entry) {
	entries[0].data = ""
	writeFile("log.tmp", entries...)
	rename("log.tmp", "log")
	l.open(entries)
}

func (l *raftLog) open(entries []entry) {
	if l.file != nil {
		must(l.file.Close())
	}
	file, err := os.OpenFile("log", os.O_WRONLY|os.O_APPEND, 0)
	must(err)
	l.file, l.entries, l.durable = file, entries, entries[len(entries)-1].index
	l.generation++
}

// compact drops the entries that a snapshot covers, except for a few that a slow follower may need.
func (l *raftLog) compact(snapshotIndex uint64) {
	if snapshotIndex > l.base()+trailingEntries {
		l.rewrite(l.slice(snapshotIndex-trailingEntries, l.last().index))
	}
}

// load restores the node from its files.
func (n *node) load() {
	saved, snapshot := readRecords("term")[0], readRecords("snapshot")[0]
	n.term, n.vote, n.log.entries = saved.term, saved.index, readRecords("log")
	n.loadedTerm = n.term
	info, err := os.Stat("log")
	torn := err == nil && info.Size() > int64(len(records(n.log.entries...)))
	if n.log.base() > snapshot.index {
		log.Fatalf("fatal: the log starts after %d, but the snapshot ends at %d", n.log.base(), snapshot.index)
	}
	// The previous incarnation may have ended just after a rename.
	syncPath(".")
	// Bug: the start assumes that the log reaches the snapshot, which is false after a crash during an installation.
	if bug("start-with-short-log", snapshot.index > n.log.last().index) {
		snapshot.term = n.log.at(snapshot.index).term
	}
	if !n.log.has(snapshot.index, snapshot.term) {
		n.log.entries = []entry{snapshot}
	}
	// Bug: the node appends behind a torn record, so its next start cannot read the new entries.
	if bug("torn-tail-kept", torn && len(n.log.entries) > 1) {
		syncPath("log")
		n.log.open(n.log.entries)
	} else {
		// The rewrite removes a torn tail, and stores again any entries whose sync has failed.
		n.log.rewrite(n.log.entries)
	}
	n.restore(snapshot)
	log.Printf("started in term %d with snapshot %d and last entry %d", n.term, snapshot.index, n.log.last().index)
}
