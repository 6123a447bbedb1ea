// The server of store.mjs.
package main

import (
	"io"
	"log"
	"net"
	"os"
	"os/exec"
	"os/signal"
	"runtime/debug"
	"syscall"
)

var path, place, moment, mistake = os.Args[3], os.Args[4], os.Args[5], os.Args[6]
var missing map[int]int

func misbehave() {
	switch mistake {
	case "runtime":
		missing[0] = 1
	case "twin":
		missing[0] = 1
	case "raised":
		panic("the index is behind")
	case "race":
		done := make(chan bool)
		go func() { missing = nil; close(done) }()
		missing = nil
		<-done
	case "torn":
		file, _ := os.Create("/data/empty")
		_, err := file.Read([]byte{0})
		panic(err)
	case "none":
		if place == "handler" {
			_, err := closedConnection().Read([]byte{0})
			panic(err)
		}
		log.Printf("error: %v\n%s", syscall.ECONNRESET, debug.Stack())
	}
}

func closedConnection() net.Conn {
	peer, _ := net.Listen("tcp", "127.0.0.1:0")
	defer peer.Close()
	connection, _ := net.Dial("tcp", peer.Addr().String())
	accepted, _ := peer.Accept()
	accepted.Close()
	return connection
}

func reach(now string) {
	if moment != now {
		return
	}
	moment = "past"
	switch place {
	case "main":
		misbehave()
	case "child":
		child := exec.Command(os.Args[0], "", "", "", "alone", now, mistake)
		child.Stderr = os.Stderr
		log.Print("the child has ended: ", child.Run())
	case "thread":
		done := make(chan bool)
		go func() { misbehave(); close(done) }()
		<-done
	case "handler":
		defer func() { log.New(os.Stdout, "", 0).Printf("request failed: %v\n%s", recover(), debug.Stack()) }()
		misbehave()
	}
}

func serve(connection net.Conn, file *os.File) {
	defer connection.Close()
	record, _ := io.ReadAll(connection)
	if _, err := file.Write(record); err != nil {
		log.Print(err)
		reach("fault")
	} else if all, err := os.ReadFile(path); err == nil {
		connection.Write(append(all, '.'))
	}
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func main() {
	if place == "alone" {
		misbehave()
		os.Exit(1)
	}
	log.Print("loaded the index")
	if _, err := os.Stat(path); err == nil {
		reach("start")
	}
	file := must(os.OpenFile(path, os.O_CREATE|os.O_WRONLY|os.O_APPEND|os.O_SYNC, 0o600))
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, syscall.SIGTERM)
	go func() { <-signals; reach("stop"); os.Exit(0) }()
	listener := must(net.Listen("tcp", net.JoinHostPort(os.Args[1], os.Args[2])))
	for {
		serve(must(listener.Accept()), file)
	}
}
