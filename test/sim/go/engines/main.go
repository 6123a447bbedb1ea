// One node that keeps keys in a storage engine. Each line of a connection is "get KEY" or "put KEY VALUE". The arguments
// are the engine, "sync" or "no-sync", the address and the directory.
package main

import (
	"bufio"
	"fmt"
	"net"
	"os"
	"strings"
	"sync"
)

type engine struct {
	// get returns nothing for an absent key.
	get func(key []byte) []byte
	put func(key, value []byte) error
}

var mutex sync.Mutex

func must[Value any](value Value, err error) Value {
	if err != nil {
		fmt.Println("fatal:", err)
		os.Exit(1)
	}
	return value
}

func main() {
	store := engines[os.Args[1]](os.Args[4], os.Args[2] == "sync")
	// An earlier process may have left a write that is not durable yet, which a read must not show.
	must(0, store.put([]byte("started"), []byte("yes")))
	listener := must(net.Listen("tcp", os.Args[3]))
	fmt.Println("serving")
	for {
		go serve(store, must(listener.Accept()))
	}
}

func serve(store engine, connection net.Conn) {
	defer connection.Close()
	for lines := bufio.NewReader(connection); ; {
		// A connection can end in the middle of a line, which is then no request.
		line, err := lines.ReadString('\n')
		if err != nil {
			return
		}
		fmt.Fprintln(connection, answer(store, strings.Fields(line)))
	}
}

func answer(store engine, words []string) string {
	mutex.Lock()
	defer mutex.Unlock()
	if words[0] == "put" {
		must(0, store.put([]byte(words[1]), []byte(words[2])))
	}
	return string(store.get([]byte(words[1])))
}
