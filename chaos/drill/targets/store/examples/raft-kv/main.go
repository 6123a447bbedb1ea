// A key-value service on hashicorp/raft. kv.ts describes it to Faultline.
package main

import (
	"encoding/json"
	"errors"
	"flag"
	"io"
	"log"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/antithesishq/antithesis-sdk-go/assert"
	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"
)

type command struct {
	Op       string  `json:"op"`
	Key      string  `json:"key"`
	Value    string  `json:"value,omitempty"`
	Expected *string `json:"expected,omitempty"` // nil: the key must not exist
}

type result struct {
	Value   *string  `json:"value,omitempty"`
	Swapped bool     `json:"swapped,omitempty"`
	Items   []string `json:"items,omitempty"`
}

type contents struct {
	Index  uint64 // of the last applied entry
	Values map[string]string
	Lists  map[string][]string
}

// machine is the replicated state machine.
type machine struct {
	mutex sync.Mutex
	contents
}

func (m *machine) Apply(entry *raft.Log) any {
	var c command
	must(json.Unmarshal(entry.Data, &c))
	m.mutex.Lock()
	defer m.mutex.Unlock()
	assert.Always(entry.Index > m.Index, "each entry is applied once", map[string]any{"entry": entry.Index, "applied": m.Index})
	m.Index = entry.Index
	return m.execute(c)
}

// execute needs the mutex.
func (m *machine) execute(c command) (r result) {
	value, exists := m.Values[c.Key]
	switch c.Op {
	case "get":
		if exists {
			r.Value = &value
		}
	case "put":
		m.Values[c.Key] = c.Value
	case "delete":
		delete(m.Values, c.Key)
	case "swap":
		r.Swapped = exists == (c.Expected != nil) && (!exists || value == *c.Expected)
		if r.Swapped {
			m.Values[c.Key] = c.Value
		}
	case "append":
		m.Lists[c.Key] = append(m.Lists[c.Key], c.Value)
	case "list":
		r.Items = slices.Clone(m.Lists[c.Key])
	}
	return r
}

func (m *machine) encode() []byte {
	m.mutex.Lock()
	defer m.mutex.Unlock()
	data, err := json.Marshal(m.contents)
	must(err)
	return data
}

// Snapshot copies the state now, because Raft applies further entries while it calls Persist.
func (m *machine) Snapshot() (raft.FSMSnapshot, error) {
	return snapshot{m.encode()}, nil
}

func (m *machine) Restore(from io.ReadCloser) error {
	var restored contents
	if err := json.NewDecoder(from).Decode(&restored); err != nil {
		return err
	}
	m.mutex.Lock()
	defer m.mutex.Unlock()
	assert.Sometimes(m.Index > 0, "a running node catches up by a snapshot", nil)
	m.contents = restored
	return nil
}

type snapshot struct{ data []byte }

func (s snapshot) Persist(sink raft.SnapshotSink) error {
	if _, err := sink.Write(s.data); err != nil {
		return errors.Join(err, sink.Cancel())
	}
	return sink.Close()
}

func (s snapshot) Release() {}

// submit sends reads through the log too. A leader may have been deposed, or may not have applied its log yet.
func submit(node *raft.Raft, c command) (any, error) {
	data, err := json.Marshal(c)
	if err != nil {
		return nil, err
	}
	future := node.Apply(data, time.Second)
	err = future.Error()
	assert.Sometimes(errors.Is(err, raft.ErrLeadershipLost), "a leader is deposed during a command", nil)
	if err != nil {
		return nil, err
	}
	return future.Response(), nil
}

func routes(node *raft.Raft) http.Handler {
	mux := http.NewServeMux()
	handle := func(path string, answer func(*http.Request) (any, error)) {
		mux.HandleFunc("POST "+path, func(w http.ResponseWriter, r *http.Request) {
			switch body, err := answer(r); {
			case errors.Is(err, raft.ErrNotLeader):
				http.Error(w, "not the leader", http.StatusServiceUnavailable)
			case err != nil:
				http.Error(w, err.Error(), http.StatusInternalServerError)
			default:
				if err := json.NewEncoder(w).Encode(body); err != nil {
					log.Printf("cannot answer %s: %v", r.RemoteAddr, err)
				}
			}
		})
	}
	handle("/command", func(r *http.Request) (any, error) {
		var c command
		if err := json.NewDecoder(r.Body).Decode(&c); err != nil {
			return nil, err
		}
		return submit(node, c)
	})
	handle("/leads", func(*http.Request) (any, error) { return node.State() == raft.Leader, nil })
	handle("/snapshot", func(*http.Request) (any, error) { return true, node.Snapshot().Error() })
	return mux
}

func startRaft(state *machine, address, dir string, peers []string) *raft.Raft {
	config := raft.DefaultConfig()
	config.LocalID, config.LogLevel = raft.ServerID(address), "INFO"
	config.HeartbeatTimeout, config.ElectionTimeout = 400*time.Millisecond, 400*time.Millisecond
	config.LeaderLeaseTimeout = 400 * time.Millisecond
	// A short log, so that each run of a test takes and sends snapshots.
	config.SnapshotInterval, config.SnapshotThreshold, config.TrailingLogs = time.Second, 20, 10

	logs, err := raftboltdb.New(raftboltdb.Options{Path: filepath.Join(dir, "raft.db")})
	must(err)
	snapshots, err := raft.NewFileSnapshotStore(dir, 2, os.Stderr)
	must(err)
	transport, err := raft.NewTCPTransport(address, nil, 3, 2*time.Second, os.Stderr)
	must(err)

	var initial raft.Configuration
	for _, peer := range peers {
		initial.Servers = append(initial.Servers, raft.Server{ID: raft.ServerID(peer), Address: raft.ServerAddress(peer)})
	}
	// After a restart, the node takes the members from its log.
	if err := raft.BootstrapCluster(config, logs, logs, snapshots, transport, initial); !errors.Is(err, raft.ErrCantBootstrap) {
		must(err)
	}
	node, err := raft.NewRaft(config, state, logs, logs, snapshots, transport)
	must(err)
	return node
}

func must(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func main() {
	httpAddress := flag.String("http", "", "address for clients")
	raftAddress := flag.String("raft", "", "address for the other nodes")
	peers := flag.String("peers", "", "Raft addresses of all nodes, separated by commas")
	dir := flag.String("dir", "", "data directory")
	flag.Parse()

	state := &machine{contents: contents{Values: map[string]string{}, Lists: map[string][]string{}}}
	node := startRaft(state, *raftAddress, *dir, strings.Split(*peers, ","))
	must(http.ListenAndServe(*httpAddress, routes(node)))
}
