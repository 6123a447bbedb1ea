// A store of keys that runs away after a restart. Its arguments are its flaw, its directory, its address and that of a peer.
// Each flaw that takes real memory or space stops by itself, in case no budget ends it.
package main

import (
	"bufio"
	"fmt"
	"net"
	"os"
	"strings"
	"time"
)

var kept [][]byte

func must[Value any](value Value, err error) Value {
	if err != nil {
		panic(err)
	}
	return value
}

func main() {
	flaw, directory := os.Args[1], os.Args[2]
	listener, socket := must(net.Listen("tcp", os.Args[3])), must(net.ListenPacket("udp", os.Args[3]))
	go echo(socket)
	if os.Mkdir(directory+"/keys", 0o700) != nil {
		if flaw == "forgets" {
			os.RemoveAll(directory + "/keys")
			os.Mkdir(directory+"/keys", 0o700)
		}
		time.AfterFunc(500*time.Millisecond, func() { runAway(flaw, directory, socket) })
	}
	for {
		connection := must(listener.Accept())
		line, _ := bufio.NewReader(connection).ReadString('\n')
		key, value, isWrite := strings.Cut(strings.TrimSpace(line), " ")
		if isWrite {
			os.WriteFile(directory+"/new", []byte(value), 0o600)
			os.Rename(directory+"/new", directory+"/keys/"+key)
		}
		stored, _ := os.ReadFile(directory + "/keys/" + key)
		connection.Write(append(stored, '.'))
		connection.Close()
	}
}

func echo(socket net.PacketConn) {
	for message := make([]byte, 8); ; {
		if _, sender, err := socket.ReadFrom(message); err == nil {
			// With one answer, the loss of packets would end the storm.
			socket.WriteTo(message, sender)
			socket.WriteTo(message, sender)
		}
	}
}

func runAway(flaw, directory string, socket net.PacketConn) {
	block := strings.Repeat("x", 1<<20)
	log, spill := must(os.Create(directory+"/server.log")), must(os.Create(directory+"/spill"))
	closed := make(chan int)
	close(closed)
	for flaw == "selects" {
		select {
		case <-closed:
		case <-make(chan int):
		}
	}
	for round := 0; round < 1_000_000; round++ {
		switch {
		case flaw == "storm" && round < 200:
			socket.WriteTo([]byte("ping"), must(net.ResolveUDPAddr("udp", os.Args[4])))
		case flaw == "logs" || flaw == "forgets":
			fmt.Println("cannot reach the archive, attempt", round)
		case flaw == "log-file":
			fmt.Fprintln(log, "cannot reach the archive, attempt", round)
		case flaw == "one-line" && round < 1_000:
			fmt.Print(block)
		case flaw == "spills" && round < 2_500:
			spill.WriteString(block)
			time.Sleep(time.Millisecond)
		case flaw == "small-files" && round < 200_000:
			os.WriteFile(fmt.Sprint(directory, "/part-", round), []byte("x"), 0o600)
		case flaw == "eats" && round < 2_500:
			kept = append(kept, []byte(block))
			time.Sleep(100 * time.Microsecond)
		default:
			return
		}
	}
}
