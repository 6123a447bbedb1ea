// A static program whose runs have recorded digests, so it must never change. It is the server of a store, and under
// the name of a test command it is that command.
package main

import (
	"bufio"
	"fmt"
	"log"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
)

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func syncPath(path string) {
	file := must(os.Open(path))
	must(0, file.Sync())
	file.Close()
}

func put(key, value string) {
	must(0, os.WriteFile("new", []byte(value), 0o600))
	syncPath("new")
	must(0, os.Rename("new", key))
	syncPath(".")
}

func get(key string) string {
	value, err := os.ReadFile(key)
	if os.IsNotExist(err) {
		return ""
	}
	return string(must(value, err))
}

var lock sync.Mutex

func serve(connection net.Conn) {
	defer connection.Close()
	for reader := bufio.NewReader(connection); ; {
		line, err := reader.ReadString('\n')
		if err != nil {
			return
		}
		key, value, isPut := strings.Cut(strings.TrimSpace(line), " ")
		lock.Lock()
		if isPut {
			put(key, value)
		}
		value = get(key)
		lock.Unlock()
		fmt.Fprintln(connection, value)
	}
}

func main() {
	switch filepath.Base(os.Args[0]) {
	case "first_create":
		put("record", strings.Repeat("a", 20_000))
	case "singleton_driver_save":
		must(must(os.OpenFile("record", os.O_WRONLY, 0)).WriteString(strings.Repeat("b", 30_000)))
		put("saved", "yes")
	case "eventually_whole":
		record := get("record")
		fmt.Println(len(record), strings.Count(record, "b"), get("saved"))
		if strings.Count(record, "a") != 20_000 && strings.Count(record, "b") != 30_000 {
			log.Fatal("the record is torn")
		}
	default:
		must(0, os.Chdir(os.Args[2]))
		syncPath(".")
		for listener := must(net.Listen("tcp", os.Args[1])); ; {
			go serve(must(listener.Accept()))
		}
	}
}
