package main

import (
	"bufio"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"io"
	"net"
	"time"
)

// These are the kinds of requests.
const (
	preVote = iota + 1
	vote
	appendEntries
	handOver // It is an appendEntries after which the follower campaigns at once.
	chunk
	lastChunk
	forward
)

// These are the kinds of replies.
const (
	refused = iota
	accepted
	wantsNextChunk
)

// A message is a request, a reply, or a record of a file.
type message struct {
	kind, from, term int
	// These name the candidate's last entry, the entry before a batch, or the last entry of a snapshot.
	// In the refusal of a batch, index is the entry that the leader should try next.
	index, logTerm int
	commit, offset int
	data           string
	entries        []entry
}

func (m *message) fields() []any {
	return []any{&m.kind, &m.from, &m.term, &m.index, &m.logTerm, &m.commit, &m.offset, &m.data}
}

func (e *entry) fields() []any { return []any{&e.index, &e.term, &e.members, &e.data} }

func pack(b []byte, fields []any) []byte {
	for _, field := range fields {
		switch field := field.(type) {
		case *int:
			b = binary.AppendUvarint(b, uint64(*field))
		case *string:
			b = append(binary.AppendUvarint(b, uint64(len(*field))), *field...)
		}
	}
	return b
}

func unpack(b []byte, fields []any) []byte {
	for _, field := range fields {
		value, size := binary.Uvarint(b)
		b = b[size:]
		switch field := field.(type) {
		case *int:
			*field = int(value)
		case *string:
			*field, b = string(b[:value]), b[value:]
		}
	}
	return b
}

// writeTo writes a length, a checksum and the message.
func (m message) writeTo(w io.Writer) error {
	b := pack(make([]byte, 8, 128), m.fields())
	for _, e := range m.entries {
		b = pack(b, e.fields())
	}
	binary.BigEndian.PutUint32(b, uint32(len(b)-8))
	binary.BigEndian.PutUint32(b[4:], crc32.ChecksumIEEE(b[8:]))
	_, err := w.Write(b)
	return err
}

func readMessage(r io.Reader) (m message, err error) {
	var header [8]byte
	if _, err := io.ReadFull(r, header[:]); err != nil {
		return m, err
	}
	b := make([]byte, binary.BigEndian.Uint32(header[:]))
	if _, err := io.ReadFull(r, b); err != nil {
		return m, err
	}
	if len(b) == 0 || crc32.ChecksumIEEE(b) != binary.BigEndian.Uint32(header[4:]) {
		return m, errors.New("wrong checksum")
	}
	for b = unpack(b, m.fields()); len(b) > 0; {
		var e entry
		b = unpack(b, e.fields())
		m.entries = append(m.entries, e)
	}
	return m, nil
}

var errNotSent = errors.New("cannot connect")

// A link carries the requests of one goroutine to one peer. It connects when it must.
type link struct {
	address string
	conn    net.Conn
	reader  *bufio.Reader
	usedAt  time.Time
}

func (l *link) call(request message) (reply message, err error) {
	if l.conn == nil || time.Since(l.usedAt) > idleTimeout/2 {
		l.close()
		if l.conn, err = net.DialTimeout("tcp", l.address, electionTimeout); err != nil {
			return reply, errNotSent
		}
		l.reader = bufio.NewReader(l.conn)
	}
	l.usedAt = time.Now()
	l.conn.SetDeadline(l.usedAt.Add(callTimeout))
	if err = request.writeTo(l.conn); err == nil {
		reply, err = readMessage(l.reader)
	}
	if err != nil {
		l.close()
	}
	return reply, err
}

func (l *link) close() {
	if l.conn != nil {
		l.conn.Close()
		l.conn = nil
	}
}

func serve(address string, handle func(net.Conn)) {
	listener, err := net.Listen("tcp", address)
	must(err)
	for {
		conn, err := listener.Accept()
		must(err)
		go func() {
			defer conn.Close()
			handle(conn)
		}()
	}
}

func (n *node) servePeer(conn net.Conn) {
	for reader := bufio.NewReader(conn); ; {
		conn.SetDeadline(time.Now().Add(idleTimeout))
		request, err := readMessage(reader)
		if err != nil {
			return
		}
		var reply message
		if request.kind == forward {
			reply.data = n.submit(request.data)
		} else {
			n.inMainLoop(func() {
				reply = n.handleRequest(request)
				reply.term = n.term
			})
		}
		if reply.writeTo(conn) != nil {
			return
		}
	}
}
