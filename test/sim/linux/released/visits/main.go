// A static program whose runs have recorded digests, so it must never change. Its name decides which test command it
// is. Under the name sh, its last argument does.
package main

import (
	"bufio"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"time"
)

func must[T any](value T, err error) T {
	if err != nil {
		fmt.Println(err)
		os.Exit(1)
	}
	return value
}

// Returns all visitors.
func add(visitor string) string {
	file := must(os.OpenFile("visitors", os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600))
	defer file.Close()
	must(file.WriteString(visitor))
	must(0, file.Sync())
	return string(must(os.ReadFile("visitors")))
}

func serve() {
	for listener := must(net.Listen("tcp4", ":7000")); ; {
		connection := must(listener.Accept())
		if line, err := bufio.NewReader(connection).ReadString('\n'); err == nil {
			fmt.Fprintln(connection, add(strings.TrimSpace(line)))
		}
		connection.Close()
	}
}

// Repeats the request after each error, so the server can apply it twice.
func ask(visitor string) string {
	for ; ; time.Sleep(3 * time.Second) {
		connection, err := net.DialTimeout("tcp4", "db:7000", time.Second)
		if err != nil {
			continue
		}
		connection.SetDeadline(time.Now().Add(time.Second))
		fmt.Fprintln(connection, visitor)
		line, err := bufio.NewReader(connection).ReadString('\n')
		connection.Close()
		if err == nil {
			return strings.TrimSpace(line)
		}
	}
}

func expect(visitors, wanted string) {
	fmt.Println("the visitors are", visitors)
	if visitors != wanted {
		os.Exit(1)
	}
}

func main() {
	switch name := filepath.Base(os.Args[len(os.Args)-1]); name {
	case "serve":
		serve()
	case "singleton_driver_visit":
		ask("ada")
	case "eventually_once":
		expect(ask(""), "ada")
	case "singleton_driver_add":
		add("ada")
	case "eventually_a", "eventually_b":
		expect(strings.TrimPrefix(add(name), "ada"), name)
	case "singleton_driver_command":
		must(0, os.WriteFile("new", []byte(strings.ToUpper(string(must(os.ReadFile("list"))))), 0o600))
		must(0, os.Rename("new", "list"))
	}
}
