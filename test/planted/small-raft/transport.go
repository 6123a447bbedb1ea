package main

import (
	"bufio"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"time"
)

// These are the kinds of requests.
const (
	requestPreVote = iota + 1
	requestVote
	appendEntries
	installSnapshot
	timeoutNow
	forward
)

// A message is a request or a reply.
type message struct {
	kind, from, term uint64
	// These name the candidate's last entry, the entry before a batch, or the last entry of a snapshot.
	// In the refusal of a batch, index is the entry that the leader should try next.
	index, logTerm uint64
	commit         uint64
	ok             bool
	data           string
	entries        []entry
}

func appendNumbers(b []byte, numbers ...uint64) []byte {
	for _, number := range numbers {
		b = binary.AppendUvarint(b, number)
	}
	return b
}

func appendText(b []byte, text string) []byte {
	return append(appendNumbers(b, uint64(len(text))), text...)
}

// A decoder consumes what appendNumbers and appendText have written. It trusts its input.
type decoder []byte

func (d *decoder) number() uint64 {
	number, size := binary.Uvarint(*d)
	*d = (*d)[size:]
	return number
}

func (d *decoder) text() string {
	size := d.number()
	text := string((*d)[:size])
	*d = (*d)[size:]
	return text
}

type connection struct {
	net.Conn
	reader *bufio.Reader
}

func (c *connection) send(m message) error {
	ok := uint64(0)
	if m.ok {
		ok = 1
	}
	b := appendText(appendNumbers(make([]byte, 4, 128), m.kind, m.from, m.term, m.index, m.logTerm, m.commit, ok), m.data)
	for _, e := range m.entries {
		b = e.appendTo(b)
	}
	binary.BigEndian.PutUint32(b, uint32(len(b)-4))
	_, err := c.Write(b)
	return err
}

func (c *connection) receive() (m message, err error) {
	header, err := c.reader.Peek(4)
	if err != nil {
		return m, err
	}
	d := make(decoder, 4+binary.BigEndian.Uint32(header))
	if _, err := io.ReadFull(c.reader, d); err != nil {
		return m, err
	}
	d = d[4:]
	m.kind, m.from, m.term, m.index, m.logTerm = d.number(), d.number(), d.number(), d.number(), d.number()
	m.commit, m.ok, m.data = d.number(), d.number() == 1, d.text()
	for len(d) > 0 {
		m.entries = append(m.entries, d.entry())
	}
	return m, nil
}

var errNotSent = errors.New("cannot connect")

// A pool keeps idle connections to one peer. Each connection carries one request at a time.
type pool struct {
	address string
	idle    chan *connection
}

func newPool(address string) *pool { return &pool{address, make(chan *connection, 4)} }

func (p *pool) call(request message, timeout time.Duration) (reply message, err error) {
	var c *connection
	select {
	case c = <-p.idle:
	default:
		conn, err := net.DialTimeout("tcp", p.address, electionTimeout)
		if err != nil {
			return reply, errNotSent
		}
		c = &connection{conn, bufio.NewReader(conn)}
	}
	c.SetDeadline(time.Now().Add(timeout))
	if err = c.send(request); err == nil {
		reply, err = c.receive()
		if err == nil {
			select {
			case p.idle <- c:
			default:
				c.Close()
			}
			return reply, nil
		}
	}
	// The idle connections are probably broken too.
	for {
		c.Close()
		select {
		case c = <-p.idle:
		default:
			return reply, err
		}
	}
}

func (n *node) servePeer(conn net.Conn) {
	c := connection{conn, bufio.NewReader(conn)}
	for {
		request, err := c.receive()
		if err != nil {
			return
		}
		var reply message
		if request.kind == forward {
			reply.data = n.execute(request.data, request.from)
		} else {
			reply = n.handleRequest(request)
		}
		// Bug: a node without a leader drops the entries of an older term without a reply, so that leader never learns the newer term.
		isOfLeader := request.kind == appendEntries || request.kind == installSnapshot
		if bug("old-leader-not-told", n.preVote && isOfLeader && request.term < reply.term && n.hasNoLeader()) {
			return
		}
		if c.send(reply) != nil {
			return
		}
	}
}
