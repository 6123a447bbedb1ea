// One node that keeps keys in a log. Each line of a connection is "get KEY" or "put KEY VALUE". The variable FLAW
// plants mistakes, joined by "+".
package main

import (
	"bufio"
	"fmt"
	"net"
	"os"
	"os/signal"
	"path/filepath"
	"runtime/debug"
	"strings"
	"sync"
	"syscall"
	"time"
)

var (
	mutex  sync.Mutex
	values = map[string]string{}
	flaw   = os.Getenv("FLAW")
)

var hasRecovered bool

func must[Value any](value Value, err error) Value {
	if err != nil {
		fmt.Println("fatal:", err)
		os.Exit(1)
	}
	return value
}

func answer(log *os.File, words []string) string {
	mutex.Lock()
	defer mutex.Unlock()
	for _, each := range strings.Split(flaw, "+") {
		hold(each, words[0] == "put")
		if hasRecovered && words[0] == "put" {
			fail(each)
		}
	}
	if words[0] == "put" {
		if flaw == "deadlock" && hasRecovered {
			mutex.Lock()
		}
		must(fmt.Fprintf(log, "\n%s %s ;", words[1], words[2]))
		if flaw != "no-sync" {
			must(0, drained(log.Sync()))
		}
		values[words[1]] = words[2]
	}
	return values[words[1]]
}

var (
	forgotten []any
	workers   = make(chan bool, 40)
	large     = make(chan bool, 1000)
	buffers   sync.Pool
)

const bufferBytes = 32 << 10

// hold takes resources for a request. Garbage, a timer, and a pool or a cache with a limit are no mistakes.
func hold(flaw string, isPut bool) {
	switch flaw {
	case "goroutine-leak":
		go func() { make(chan bool) <- true }()
	case "second-leak":
		if isPut {
			go func() { make(chan bool) <- true }()
		}
	case "open-files":
		forgotten = append(forgotten, must(os.CreateTemp(filepath.Dir(os.Args[1]), "upload")))
	case "expiry":
		go time.Sleep(48 * time.Hour)
	case "file-leak":
		forgotten = append(forgotten, must(os.Open(os.Args[1])))
	case "memory-leak":
		forgotten = append(forgotten, make([]byte, bufferBytes))
	case "copy-leak":
		forgotten = append(forgotten, copies())
	case "garbage":
		buffers.Put(make([]byte, bufferBytes))
	case "cache":
		if len(forgotten) < 40 {
			forgotten = append(forgotten, make([]byte, 8*bufferBytes))
		}
	case "timers":
		file := must(os.Open(os.Args[1]))
		go func() {
			for attempt := 0; attempt < 10; attempt++ {
				time.Sleep(30 * time.Minute)
			}
			file.Close()
		}()
	case "pool", "large-pool":
		select {
		case map[string]chan bool{"pool": workers, "large-pool": large}[flaw] <- true:
			go func() { select {} }()
		default:
		}
	}
}

func copies() string { return strings.Repeat("copy", bufferBytes/4) }

// fail makes the mistakes of a put after a restart.
func fail(flaw string) {
	switch flaw {
	case "port-error", "index-error":
		fmt.Println(time.Now().Format("2006/01/02 15:04:05"), "error:", flaw, "in", os.Args[1])
		fmt.Println("server stopped")
		os.Exit(1)
	case "recovers":
		defer func() { fmt.Printf("recovered from panic: %v\n%s", recover(), debug.Stack()) }()
		var counts map[string]int
		counts[flaw]++
	case "gives-up":
		fmt.Println("error: the index does not match the log")
		select {}
	case "waits":
		<-make(chan bool)
	}
}

// drained delays the error of a sync, as a server does that first finishes its other work.
func drained(err error) error {
	if err != nil && flaw == "drains" {
		time.Sleep(10 * time.Second)
	}
	return err
}

var missing *struct{ count int }

// stop ends the process after SIGTERM.
func stop(signals chan os.Signal) {
	<-signals
	if flaw == "nil-at-sigterm" {
		missing.count++
	}
	if flaw == "log-file" {
		must(0, os.WriteFile(os.Args[1]+".log", []byte("error: the index is stale"), 0o600))
		os.Exit(1)
	}
	must(0, net.ErrClosed)
}

func main() {
	config := strings.Fields(string(must(os.ReadFile(os.Args[1]))))
	log := must(os.OpenFile(config[1], os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600))
	// An earlier process may have left a write that is not durable yet, which a read must not show.
	must(0, log.Sync())
	for _, line := range strings.Split(string(must(os.ReadFile(config[1]))), "\n") {
		// A power loss can leave zeros in place of the next record's beginning, which has the line break.
		line, _, _ = strings.Cut(line, "\x00")
		if words := strings.Fields(line); len(words) == 3 {
			values[words[0]] = words[1]
			hasRecovered = true
		}
	}
	switch flaw {
	case "pool+watchdog":
		go func() {
			for before := time.Now(); time.Since(before) < time.Minute; time.Sleep(time.Second) {
				before = time.Now()
			}
			must(0, fmt.Errorf("stalled"))
		}()
	case "deaf":
		fmt.Println("waiting for a licence")
		config[0] = "127.0.0.1:1"
	case "nil-at-sigterm", "error-at-sigterm", "log-file":
		signals := make(chan os.Signal, 1)
		signal.Notify(signals, syscall.SIGTERM)
		go stop(signals)
	case "loops", "reports":
		go func() {
			for flaw == "reports" || hasRecovered {
				fmt.Println("sending the snapshot at", time.Now().UnixMilli())
				time.Sleep(300 * time.Millisecond)
			}
		}()
	case "exec":
		must(os.StartProcess("/bin/true", []string{"true"}, &os.ProcAttr{}))
	}
	listener := must(net.Listen("tcp", config[0]))
	fmt.Println("serving")
	for {
		go serve(log, must(listener.Accept()))
	}
}

func serve(log *os.File, connection net.Conn) {
	if flaw == "socket-leak" {
		forgotten = append(forgotten, connection)
	} else {
		defer connection.Close()
	}
	// A Scanner would also return the part of a line that precedes a broken connection.
	for lines := bufio.NewReader(connection); ; {
		line, err := lines.ReadString('\n')
		if err != nil {
			break
		}
		fmt.Fprintln(connection, answer(log, strings.Fields(line)))
	}
	if flaw == "nil-at-disconnect" {
		missing.count++
	}
}
