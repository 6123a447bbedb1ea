// A store with a flaw for each check. It answers one call of ../../flawed-store.ts on each connection.
//
// Arguments: its flaw, its directory, its address, and the addresses of its followers. A leader with followers takes a
// write only if one of them answers. Most flaws begin with the second start, so that the trial passes.
package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"os/signal"
	"runtime/debug"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/antithesishq/antithesis-sdk-go/assert"
)

type call struct {
	Key     string
	Value   *string
	Appends bool
	Steps   []struct{ Op, Key, Item string }
}

var (
	flaw, followers = os.Args[1], os.Args[4:]
	began           = time.Now()
	starts          int
	mutex           sync.Mutex
	log             *os.File
	values          = map[string]string{}
	isEvicted       bool
	locked          string
	absent          *int
)

func has(name string) bool { return flaw == name && starts > 1 }

// A slow flaw ends after twice the time limit for progress.
func lasts(name string) bool {
	return has(name) || has(name+"-slow") && time.Since(began) < 40*time.Second
}

func must[Value any](value Value, err error) Value {
	if err != nil {
		panic(err)
	}
	return value
}

func main() {
	fmt.Println("INFO the lease ends at 2026-01-01T00:05:00Z")
	log = must(os.OpenFile(os.Args[2]+"/log", os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o600))
	for _, line := range strings.Split(string(must(os.ReadFile(log.Name()))), "\n") {
		if key, value, _ := strings.Cut(line, " "); key == "members" || flaw != "forgets" {
			values[key] = value
			if locked == "" && strings.HasPrefix(key, "k") {
				locked = key
			}
			starts += strings.Count(key, "members")
		}
	}
	starts++
	write("members", "n1", false)
	if flaw == "slow-start" {
		time.Sleep(30 * time.Second)
	}
	listener := must(net.Listen("tcp", os.Args[3]))
	go stopAtSigterm()
	go misbehave()
	for {
		go serve(must(listener.Accept()))
	}
}

func stopAtSigterm() {
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, syscall.SIGTERM)
	<-signals
	switch flaw {
	case "crashes-at-stop":
		*absent = 1
	case "never-stops":
		return
	case "never-stops-slow":
		time.Sleep(2 * time.Second)
	}
	os.Exit(0)
}

func misbehave() {
	assert.Always(!has("asserts"), "the log is complete", nil)
	if has("recovers") {
		defer func() { fmt.Printf("recovered from a panic: %v\n%s", recover(), debug.Stack()) }()
	}
	if (has("crashes") || has("recovers")) && starts == 2 {
		*absent = 1
	}
	for seen := time.Now(); flaw == "evicts" && !isEvicted; time.Sleep(time.Second) {
		if helps(followers[0]) && helps(followers[1]) {
			seen = time.Now()
		}
		isEvicted = time.Since(seen) > time.Minute
	}
	for has("polls") {
		time.Sleep(time.Millisecond)
	}
	if has("flaps") {
		// The first exit falls into the plan, and the later ones leave time for the final reads.
		time.AfterFunc(time.Duration(min(starts-2, 1))*5*time.Second, func() { os.Exit(1) })
	}
	if has("gives-up") && starts < 8 || has("always-gives-up") {
		fmt.Println("FATAL no quorum")
		os.Exit(1)
	}
	if has("always-crashes") {
		*absent = 1
	}
	for has("loops") {
		fmt.Println("sending the snapshot again")
		time.Sleep(100 * time.Millisecond)
	}
}

func serve(connection net.Conn) {
	defer connection.Close()
	var request call
	if json.NewDecoder(connection).Decode(&request) != nil {
		return
	}
	if has("leaks") {
		go func(file *os.File) { defer file.Close(); select {} }(must(os.Open(log.Name())))
	}
	if flaw == "slow-calls" {
		time.Sleep(3 * time.Second)
	}
	if has("slow-reads") && request.Value == nil || has("slow-writes") && request.Value != nil {
		time.Sleep(12 * time.Second)
	}
	if result, err := answer(request); err != nil {
		fmt.Fprint(connection, err)
	} else {
		json.NewEncoder(connection).Encode([]any{result})
	}
}

func answer(request call) (any, error) {
	switch {
	case request.Key == "ready":
		return !lasts("not-ready"), nil
	case request.Key == "helps":
		return flaw != "never-helps" && !has("stops-helping"), nil
	case strings.HasSuffix(flaw, "helps") || flaw == "stops-helping":
		return nil, errors.New("not the leader")
	case request.Value != nil && request.Key == locked && lasts("keeps-locks"):
		return nil, errors.New("refused")
	case request.Value != nil && (lasts("read-only") || !hasQuorum()), request.Value == nil && lasts("write-only"):
		return nil, errors.New("refused")
	}
	mutex.Lock()
	defer mutex.Unlock()
	if request.Value != nil {
		write(request.Key, *request.Value, request.Appends)
		return true, nil
	}
	if request.Steps != nil {
		return transact(request), nil
	}
	if value := read(request.Key); value != "" {
		return value, nil
	}
	return nil, nil
}

func transact(request call) string {
	reads := [][]string{}
	for _, step := range request.Steps {
		if step.Op == "read" {
			reads = append(reads, strings.Fields(strings.ReplaceAll(read(step.Key), ".", " ")))
		} else {
			write(step.Key, step.Item, true)
		}
	}
	return string(must(json.Marshal(reads)))
}

func read(key string) string {
	if values[key] != "" && has("invents") {
		return values[key] + ".x"
	}
	return values[key]
}

func write(key, value string, appends bool) {
	if appends && values[key] != "" {
		value = values[key] + "." + value
	}
	must(fmt.Fprintln(log, key, value))
	must(0, log.Sync())
	values[key] = value
}

func hasQuorum() bool {
	for _, address := range followers {
		if !(isEvicted && address == followers[0]) && helps(address) {
			return true
		}
	}
	return len(followers) == 0
}

func helps(address string) bool {
	connection, err := net.DialTimeout("tcp", address, 200*time.Millisecond)
	if err != nil {
		return false
	}
	defer connection.Close()
	connection.SetDeadline(time.Now().Add(200 * time.Millisecond))
	fmt.Fprintln(connection, `{"key":"helps"}`)
	var reply [1]bool
	return json.NewDecoder(connection).Decode(&reply) == nil && reply[0]
}
