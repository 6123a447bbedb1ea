package main

import (
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"regexp"
	"syscall"
	"time"
)

func init() {
	topics["streams"] = streams
	topics["addresses"] = addresses
	topics["datagrams"] = datagrams
	topics["local sockets"] = localSockets
}

var freePort = regexp.MustCompile(`:\d{4,5}\b`)

// withoutPorts hides the ports that the system has chosen.
func withoutPorts(results ...any) string { return freePort.ReplaceAllString(fmt.Sprint(results), ":P") }

func portOf(address net.Addr) string {
	_, port, _ := net.SplitHostPort(address.String())
	return ":" + port
}

func connection() (client, server *net.TCPConn) {
	listener := value(net.Listen("tcp", "127.0.0.1:0"))
	defer listener.Close()
	client = value(net.Dial("tcp", listener.Addr().String())).(*net.TCPConn)
	return client, value(listener.Accept()).(*net.TCPConn)
}

func readError(from io.Reader) error { return errorOf(from.Read(make([]byte, 1))) }

func textOf(from io.Reader) string { return string(value(io.ReadAll(from))) }

// writeUntilError waits for the reset that answers a write to a closed peer.
func writeUntilError(to io.Writer) (err error) {
	for ; err == nil; time.Sleep(time.Millisecond) {
		_, err = to.Write([]byte("x"))
	}
	return err
}

func streams() {
	client, server := connection()
	show("addresses agree", client.LocalAddr().String() == server.RemoteAddr().String(), withoutPorts(server.LocalAddr()))
	show("options", client.SetNoDelay(true), client.SetKeepAlive(true), client.SetKeepAlivePeriod(time.Minute), client.SetReadBuffer(1<<16))
	io.WriteString(client, "early")
	must(client.CloseWrite())
	show("write after CloseWrite", withoutPorts(errorOf(io.WriteString(client, "late"))), textOf(server))
	io.WriteString(server, "reply")
	server.Close()
	show("read after CloseWrite", textOf(client))
	show("use after Close", withoutPorts(readError(server), server.Close(), server.SetLinger(0)))

	client, server = connection()
	must(server.SetLinger(0))
	server.Close()
	err := readError(client)
	show("close with no linger", withoutPorts(err), errors.Is(err, syscall.ECONNRESET))
	show("after the reset", withoutPorts(readError(client), writeUntilError(client)))

	client, server = connection()
	io.WriteString(client, "ab")
	readError(server)
	server.Close()
	show("close with unread bytes", withoutPorts(readError(client)))

	client, server = connection()
	server.Close()
	show("write to a closed peer", withoutPorts(readError(client), writeUntilError(client)))

	client, server = connection()
	go server.CloseRead()
	show("read during CloseRead", readError(server))
	client.SetReadDeadline(time.Now().Add(time.Millisecond))
	show("deadline", withoutPorts(readError(client)))
}

// reach listens, and connects to that port at each of the hosts.
func reach(network, bound string, hosts ...string) {
	listener := value(net.Listen(network, bound))
	defer listener.Close()
	for _, host := range hosts {
		what := fmt.Sprint(network, " ", bound, " at ", host)
		if client, err := net.Dial("tcp", host+portOf(listener.Addr())); err != nil {
			show(what, withoutPorts(err), errors.Is(err, syscall.ECONNREFUSED))
		} else {
			server := value(listener.Accept())
			show(what, withoutPorts(client.LocalAddr(), server.LocalAddr(), server.RemoteAddr()))
		}
	}
}

// On Linux, the probe binds only loopback addresses. machines.go tries the others.
func addresses() {
	reach("tcp", "127.0.0.3:0", "127.0.0.3", "127.0.0.1")
	reach("tcp4", "localhost:0", "127.0.0.1", "0.0.0.0", "")

	first := value(net.Listen("tcp", "127.0.0.1:0"))
	port := portOf(first.Addr())
	for _, host := range []string{"127.0.0.1", "127.0.0.2"} {
		show("the same port on "+host, withoutPorts(errorOf(net.Listen("tcp", host+port))))
	}
	dialer := net.Dialer{
		LocalAddr: &net.TCPAddr{IP: net.IPv4(127, 0, 0, 5)},
		Control: func(network, address string, raw syscall.RawConn) error {
			return raw.Control(func(fd uintptr) {
				set := syscall.SetsockoptInt(int(fd), syscall.SOL_SOCKET, syscall.SO_KEEPALIVE, 1)
				show("control", withoutPorts(network, address), set, value(syscall.GetsockoptInt(int(fd), syscall.SOL_SOCKET, syscall.SO_KEEPALIVE)))
			})
		},
	}
	value(dialer.Dial("tcp", first.Addr().String()))
	show("chosen source", withoutPorts(value(first.Accept()).RemoteAddr()))
	dialer.Control = func(string, string, syscall.RawConn) error { return syscall.EPERM }
	show("control refuses", withoutPorts(errorOf(dialer.Dial("tcp", first.Addr().String()))))
}

func datagrams() {
	server := value(net.ListenUDP("udp", &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1)}))
	client := value(net.Dial("udp", server.LocalAddr().String()))
	buffer := make([]byte, 4)
	for _, text := range []string{"one", "", "longer"} {
		io.WriteString(client, text)
		size, from, err := server.ReadFromUDP(buffer)
		show("datagram", string(buffer[:size]), from.String() == client.LocalAddr().String(), err)
	}
	stranger := value(net.ListenPacket("udp", "127.0.0.2:0"))
	value(stranger.WriteTo([]byte("no"), client.LocalAddr()))
	value(server.WriteTo([]byte("yes"), client.LocalAddr()))
	show("a connected socket hears its peer", string(buffer[:value(client.Read(buffer))]))
	value(stranger.WriteTo([]byte("large"), server.LocalAddr()))
	size, _, flags, from, err := server.ReadMsgUDP(buffer, nil)
	show("message", size, flags == syscall.MSG_TRUNC, withoutPorts(from), err)
	value(server.WriteTo([]byte("back"), from))
	_, sender, err := stranger.ReadFrom(buffer)
	show("reply", string(buffer), withoutPorts(sender), err)
	show("too long", withoutPorts(errorOf(client.Write(make([]byte, 65_508)))))
	show("no peer", withoutPorts(errorOf(server.Write(buffer))))
	show("port in use", withoutPorts(errorOf(net.ListenPacket("udp", server.LocalAddr().String()))))
	server.SetReadDeadline(time.Now().Add(time.Millisecond))
	show("deadline", withoutPorts(readError(server)))
	server.Close()
	io.WriteString(client, "lost")
	show("no receiver", withoutPorts(readError(client)))
}

func localSockets() {
	show("no file", errorOf(net.Dial("unix", "socket")), errorOf(net.Dial("unixgram", "socket")))
	listener := value(net.Listen("unix", "socket")).(*net.UnixListener)
	show("in use", errorOf(net.Listen("unix", "socket")))
	client := value(net.Dial("unix", "socket"))
	server := value(listener.Accept())
	io.WriteString(client, "hello")
	client.Close()
	show("unix", textOf(server), server.RemoteAddr(), errors.Is(errorOf(io.WriteString(server, "x")), syscall.EPIPE))
	listener.Close()
	show("removed", errorOf(os.Stat("socket")))
	listener = value(net.Listen("unix", "socket")).(*net.UnixListener)
	listener.SetUnlinkOnClose(false)
	listener.Close()
	show("stale", errorOf(net.Dial("unix", "socket")), errorOf(net.Listen("unix", "socket")))
	show("type", value(os.Lstat("socket")).Mode().Type(), value(os.ReadDir("."))[0].Type(), errorOf(os.Open("socket")))
	os.Remove("socket")
	old := value(net.Listen("unix", "socket"))
	os.Rename("socket", "moved")
	show("a name is free without its file", errorOf(net.Listen("unix", "socket")))
	io.WriteString(value(net.Dial("unix", "moved")), "x")
	show("a listener follows its file", value(value(old.Accept()).Read(make([]byte, 9))))

	home := value(os.Getwd())
	must(os.Mkdir("elsewhere", 0o755))
	must(os.Chdir("elsewhere"))
	absolute := value(net.Listen("unix", home+"/absolute"))
	must(os.Chdir(home))
	show("an absolute name", value(os.Lstat("absolute")).Mode().Type(), errorOf(net.Dial("unix", "absolute")))
	absolute.Close()

	notified := value(net.ListenPacket("unixgram", "notify"))
	sender := value(net.Dial("unixgram", "notify"))
	io.WriteString(sender, "READY=1")
	io.WriteString(sender, "STOPPING=1")
	size, _, err := notified.ReadFrom(make([]byte, 99))
	notified.Close()
	show("unixgram", size, err, errorOf(net.Dial("unixgram", "notify")))

	reader, writer, _ := os.Pipe()
	go func(writer *os.File) {
		writer.Write(make([]byte, 3<<20))
		writer.Close()
	}(writer)
	show("pipe", len(textOf(reader)))
	reader, writer, _ = os.Pipe()
	go reader.Close()
	show("pipe without a reader", errorOf(writer.Write(make([]byte, 3<<20))))
}
