// A static program that prints all that could differ between two runs or two computers.
package main

import (
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"runtime"
	"sync"
	"time"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func main() {
	fmt.Println(os.Getpid(), time.Now().UnixNano(), rand.Text(), new(int))
	if len(os.Args) > 1 {
		return
	}
	listener := must(net.Listen("tcp", ":0"))
	file := must(os.Create("log"))
	var group sync.WaitGroup
	for name := range map[string]bool{"a": true, "b": true, "c": true, "d": true} {
		group.Go(func() {
			connection := must(net.Dial("tcp", listener.Addr().String()))
			fmt.Fprintf(connection, "%s %x\n", name, sha256.Sum256(make([]byte, 4<<20)))
			connection.Close()
		})
		group.Go(func() {
			must(file.Write(must(io.ReadAll(must(listener.Accept())))))
			must(0, file.Sync())
			runtime.GC()
		})
	}
	group.Wait()
	fmt.Printf("%s%s", must(os.ReadFile("log")), must(exec.Command(os.Args[0], "child").Output()))
}
