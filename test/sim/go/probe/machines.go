// The topics that run only as a guest: they need several machines, or a call that the host lacks.

package main

import (
	"errors"
	"io"
	"net"
	"os"
	"os/exec"
	"os/signal"
	"syscall"
	"time"
)

func init() {
	topics["wildcards"] = wildcards
	topics["identity"] = identity
	topics["server"] = echoServer
	topics["client"] = echoClient
	topics["waits for SIGTERM"] = waitForSigterm
	topics["needs exec"] = func() { exec.Command("tar").Run() }
	topics["needs a system call"] = func() { syscall.Syscall(298, 0, 0, 0) }
	topics["needs multicast"] = func() { net.ListenMulticastUDP("udp4", nil, &net.UDPAddr{IP: net.IPv4(224, 0, 0, 251)}) }
	topics["needs dup"] = func() { value(net.Listen("tcp", ":0")).(*net.TCPListener).File() }
}

func wildcards() {
	reach("tcp", ":0", "127.9.8.7", "[::1]", "n1")
	reach("tcp", "[::]:0", "n1")
	reach("tcp4", "0.0.0.0:0", "n1", "[::1]")
	reach("tcp", "127.0.0.1:0", "n1")
	reach("tcp", "n1:0", "localhost")
	value(net.Listen("tcp4", ":80"))
	for _, bound := range [][2]string{{"tcp", "127.0.0.1:80"}, {"tcp6", ":80"}, {"tcp", "n2:81"}} {
		show("beside a wildcard", errorOf(net.Listen(bound[0], bound[1])))
	}
}

func identity() {
	show("time", time.Now().UnixNano())
	show("process", os.Getpid())
	show("port", value(net.Listen("tcp", "127.0.0.1:0")).Addr())
	show("host", value(os.Hostname()), value(net.LookupHost(value(os.Hostname()))), value(net.InterfaceAddrs()))
}

func echoServer() {
	packets, listener := value(net.ListenPacket("udp", ":53")), value(net.Listen("tcp", ":80"))
	go func() {
		client := value(listener.Accept())
		io.Copy(client, client)
		client.Close()
	}()
	for buffer := make([]byte, 100); ; {
		size, from, _ := packets.ReadFrom(buffer)
		show("from", withoutPorts(from))
		packets.WriteTo(buffer[:size], from)
	}
}

func echoClient() {
	time.Sleep(time.Second)
	stream, packets := value(net.Dial("tcp", "n2:80")).(*net.TCPConn), value(net.Dial("udp", "N2:53"))
	io.WriteString(stream, "stream")
	stream.CloseWrite()
	io.WriteString(packets, "datagram")
	buffer := make([]byte, 100)
	show("echoes", textOf(stream), string(buffer[:value(packets.Read(buffer))]), value(net.LookupAddr("10.0.0.2")))
	var unknown *net.DNSError
	err := errorOf(net.Dial("tcp", "n3.invalid:80"))
	show("unknown name", err, errors.As(err, &unknown) && unknown.IsNotFound)
}

func waitForSigterm() {
	caught := make(chan os.Signal, 1)
	signal.Notify(caught, syscall.SIGTERM)
	show("shuts down", <-caught)
}
