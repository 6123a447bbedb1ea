// The sockets of Linux, as far as Go's package net uses them. The host has their state; see sim/guest/host/bsd-calls.ts.

package syscall

import "unsafe"

const (
	SHUT_RD, SHUT_WR, SHUT_RDWR                                                = 1, 2, 3
	SOL_SOCKET, SO_REUSEADDR, SO_SNDBUF, SO_RCVBUF, SO_KEEPALIVE, SO_REUSEPORT = 1, 2, 7, 8, 9, 15
	SO_BROADCAST, SO_LINGER                                                    = 6, 13
	SOL_TCP, TCP_NODELAY, TCP_KEEPIDLE, TCP_KEEPINTVL, TCP_KEEPCNT             = 6, 1, 4, 5, 6
	MSG_TRUNC                                                                  = 0x20
)

// Each of these returns a negative error number if it fails.

//go:wasmimport sim socket
func simSocket(family int32, isDatagram bool) int32

//go:wasmimport sim socket_pair
//go:noescape
func simSocketPair(fds *[2]int32)

//go:wasmimport sim bind
func simBind(fd int32, ip, port uint32) int32

//go:wasmimport sim connect
func simConnect(fd int32, ip, port uint32) int32

//go:wasmimport sim listen
func simListen(fd int32) int32

//go:wasmimport sim accept
func simAccept(fd int32) int32

//go:wasmimport sim shutdown
func simShutdown(fd, how int32) int32

//go:wasmimport sim socket_address
//go:noescape
func simSocketAddress(fd int32, isPeer bool, address unsafe.Pointer) int32

//go:wasmimport sim send_to
//go:noescape
func simSendTo(fd int32, at *byte, size, ip, port uint32) int32

// simReceiveFrom returns the whole size of the datagram.
//
//go:wasmimport sim receive_from
//go:noescape
func simReceiveFrom(fd int32, at *byte, size uint32, address unsafe.Pointer) int32

//go:wasmimport sim set_option
func simSetOption(fd, level, option, value int32) int32

//go:wasmimport sim get_option
func simGetOption(fd, level, option int32) int32

func simCount(result int32) (int, error) {
	if result < 0 {
		return -1, errnoErr(Errno(-result))
	}
	return int(result), nil
}

func simError(result int32) error { return errnoErr(Errno(-min(result, 0))) }

// SimSocket is for the package net. Other callers would expect calls that block.
func SimSocket(family, kind int) (int, error) {
	if kind == SOCK_RAW {
		return -1, SimMissing("a raw socket")
	}
	return simCount(simSocket(int32(family), kind == SOCK_DGRAM))
}

// SimPipe is for the package os, for the same reason.
func SimPipe() (reading, writing int) {
	var fds [2]int32
	simSocketPair(&fds)
	return int(fds[0]), int(fds[1])
}

func Socket(family, kind, protocol int) (int, error) { return -1, SimMissing("socket") }

func Bind(fd int, to Sockaddr) error {
	address, err := simAddressOf(to, EADDRNOTAVAIL)
	if local, isUnix := to.(*SockaddrUnix); isUnix {
		err = simCreateSocketFile(local.Name)
	}
	if err != nil {
		return err
	}
	return simError(simBind(int32(fd), address.ip, address.port))
}

func Connect(fd int, to Sockaddr) error {
	address, err := simAddressOf(to, ENETUNREACH)
	if local, isUnix := to.(*SockaddrUnix); isUnix && simIsPath(local.Name) {
		err = Stat(local.Name, new(Stat_t))
	}
	if err != nil {
		return err
	}
	return simError(simConnect(int32(fd), address.ip, address.port))
}

func Listen(fd, backlog int) error { return simError(simListen(int32(fd))) }
func Shutdown(fd, how int) error   { return simError(simShutdown(int32(fd), int32(how))) }

func Accept(fd int) (int, Sockaddr, error) {
	accepted, err := simCount(simAccept(int32(fd)))
	if err != nil {
		return -1, nil, err
	}
	peer, err := Getpeername(accepted)
	return accepted, peer, err
}

func Getsockname(fd int) (Sockaddr, error) { return simNameOf(fd, false) }
func Getpeername(fd int) (Sockaddr, error) { return simNameOf(fd, true) }

func simNameOf(fd int, isPeer bool) (Sockaddr, error) {
	var address simAddress
	if err := simError(simSocketAddress(int32(fd), isPeer, unsafe.Pointer(&address))); err != nil {
		return nil, err
	}
	return address.sockaddr(), nil
}

func Recvmsg(fd int, p, oob []byte, flags int) (n, oobn, resultFlags int, from Sockaddr, err error) {
	var address simAddress
	if flags != 0 {
		return 0, 0, 0, nil, SimMissing("recvmsg with flags")
	}
	if n, err = simCount(simReceiveFrom(int32(fd), unsafe.SliceData(p), uint32(len(p)), unsafe.Pointer(&address))); err != nil {
		return 0, 0, 0, nil, err
	}
	if n > len(p) {
		n, resultFlags = len(p), MSG_TRUNC
	}
	return n, 0, resultFlags, address.sockaddr(), nil
}

func Recvfrom(fd int, p []byte, flags int) (n int, from Sockaddr, err error) {
	n, _, _, from, err = Recvmsg(fd, p, nil, flags)
	return
}

func SendmsgN(fd int, p, oob []byte, to Sockaddr, flags int) (int, error) {
	if len(oob) > 0 {
		return 0, SimMissing("sendmsg with control data")
	}
	if to == nil {
		return Write(fd, p)
	}
	address, err := simAddressOf(to, ENETUNREACH)
	if err != nil {
		return 0, err
	}
	return simCount(simSendTo(int32(fd), unsafe.SliceData(p), uint32(len(p)), address.ip, address.port))
}

func Sendto(fd int, p []byte, flags int, to Sockaddr) error {
	_, err := SendmsgN(fd, p, nil, to, flags)
	return err
}

func SetsockoptInt(fd, level, option, value int) error {
	return simError(simSetOption(int32(fd), int32(level), int32(option), int32(value)))
}

func GetsockoptInt(fd, level, option int) (int, error) {
	return simCount(simGetOption(int32(fd), int32(level), int32(option)))
}
