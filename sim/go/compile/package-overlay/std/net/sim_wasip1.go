// What Go's code for Linux needs to run on the sockets of the host. It takes the place of etcd's file with this name.

package net

import (
	"os"
	"syscall"
	"time"
)

func sysSocket(family, kind, _ int) (int, error) {
	fd, err := syscall.SimSocket(family, kind)
	return fd, os.NewSyscallError("socket", err)
}

func setDefaultSockopts(fd, family, _ int, onlyIPv6 bool) error {
	if family != syscall.AF_INET6 || !onlyIPv6 {
		return nil
	}
	return syscall.SetsockoptInt(fd, syscall.IPPROTO_IPV6, syscall.IPV6_V6ONLY, 1)
}

func setDefaultListenerSockopts(int) error  { return nil }
func setDefaultMulticastSockopts(int) error { return syscall.SimMissing("multicast") }

func setReadBuffer(fd *netFD, size int) error  { return fd.simSetOption(syscall.SO_RCVBUF, size) }
func setWriteBuffer(fd *netFD, size int) error { return fd.simSetOption(syscall.SO_SNDBUF, size) }
func setLinger(fd *netFD, seconds int) error   { return fd.simSetOption(syscall.SO_LINGER, seconds) }

// Each connection comes here, so it must neither allocate nor lock: that would change the schedules of earlier plans.
func setKeepAlive(fd *netFD, isOn bool) error {
	value := 0
	if isOn {
		value = 1
	}
	return syscall.SetsockoptInt(fd.pfd.Sysfd, syscall.SOL_SOCKET, syscall.SO_KEEPALIVE, value)
}

func setNoDelay(*netFD, bool) error { return nil }

func setKeepAliveIdle(fd *netFD, idle time.Duration) error {
	return fd.simSetProbes(syscall.TCP_KEEPIDLE, int64(idle), int64(defaultTCPKeepAliveIdle), int64(time.Second))
}

func setKeepAliveInterval(fd *netFD, interval time.Duration) error {
	return fd.simSetProbes(syscall.TCP_KEEPINTVL, int64(interval), int64(defaultTCPKeepAliveInterval), int64(time.Second))
}

func setKeepAliveCount(fd *netFD, count int) error {
	return fd.simSetProbes(syscall.TCP_KEEPCNT, int64(count), defaultTCPKeepAliveCount, 1)
}

// A negative value keeps the option, and zero chooses Go's default. Like setKeepAlive, it neither allocates nor locks.
func (fd *netFD) simSetProbes(option int, value, byDefault, unit int64) error {
	if value < 0 {
		return nil
	} else if value == 0 {
		value = byDefault
	}
	return syscall.SetsockoptInt(fd.pfd.Sysfd, syscall.SOL_TCP, option, int((value+unit-1)/unit))
}

func (fd *netFD) simSetOption(option, value int) error {
	return fd.pfd.RawControl(func(number uintptr) { syscall.SetsockoptInt(int(number), syscall.SOL_SOCKET, option, value) })
}

func fileConn(*os.File) (Conn, error)             { return nil, syscall.SimMissing("dup") }
func fileListener(*os.File) (Listener, error)     { return nil, syscall.SimMissing("dup") }
func filePacketConn(*os.File) (PacketConn, error) { return nil, syscall.SimMissing("dup") }

// simHosts takes the place of /etc/hosts.
func simHosts() (*file, error) { return &file{data: []byte(syscall.SimHosts()), atEOF: true}, nil }
