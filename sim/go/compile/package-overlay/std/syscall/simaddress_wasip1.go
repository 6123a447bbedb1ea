// Converts the addresses of sockets to the numbers of the host. A machine has IPv4, and of IPv6 only ::1.

package syscall

import (
	"internal/byteorder"
	"unsafe"
)

// The port of a Unix socket is the number of its name.
type simAddress struct{ family, ip, port uint32 }

// loopback6 in sim/guest/host/addresses.ts.
const simLoopback6 = 0x7fffffff

var simMappedPrefix = [12]byte{10: 0xff, 11: 0xff}

//go:wasmimport sim unix_number
//go:noescape
func simUnixNumber(name string) uint32

//go:wasmimport sim unix_name
//go:noescape
func simUnixName(number uint32, at unsafe.Pointer, size int32) int32

// simAddressOf returns foreign for an address of IPv6 that no machine has.
func simAddressOf(of Sockaddr, foreign Errno) (address simAddress, err error) {
	switch of := of.(type) {
	case *SockaddrUnix:
		name := of.Name
		if simIsPath(name) {
			start := cwd
			if isAbs(name) {
				start = "/"
			}
			name = joinPath(start, name)
		}
		address.port = simUnixNumber(name)
	case *SockaddrInet4:
		address.ip, address.port = byteorder.BEUint32(of.Addr[:]), uint32(of.Port)
	case *SockaddrInet6:
		address.ip, address.port = byteorder.BEUint32(of.Addr[12:]), uint32(of.Port)
		if of.Addr == [16]byte{15: 1} {
			address.ip = simLoopback6
		} else if of.Addr[0] == 0xff {
			err = SimMissing("multicast")
		} else if of.Addr != [16]byte{} && [12]byte(of.Addr[:]) != simMappedPrefix {
			return address, foreign
		}
	default:
		err = EAFNOSUPPORT
	}
	if address.ip>>24 >= 224 {
		err = SimMissing("multicast or broadcast")
	}
	return
}

func (address simAddress) sockaddr() Sockaddr {
	var ip [4]byte
	byteorder.BEPutUint32(ip[:], address.ip)
	switch address.family {
	case AF_UNIX:
		name, _ := simText(func(at unsafe.Pointer, size int32) int32 { return simUnixName(address.port, at, size) })
		if name == "" {
			name = "@"
		}
		return &SockaddrUnix{Name: name}
	case AF_INET:
		return &SockaddrInet4{Port: int(address.port), Addr: ip}
	}
	result := &SockaddrInet6{Port: int(address.port)}
	if address.ip == simLoopback6 {
		result.Addr[15] = 1
	} else if address.ip != 0 {
		copy(result.Addr[:], append(simMappedPrefix[:], ip[:]...))
	}
	return result
}

// An abstract name has no file.
func simIsPath(name string) bool { return name != "" && name[0] != '@' && name[0] != 0 }

// The file outlives its process, as on Linux. The host turns it into a socket.
func simCreateSocketFile(name string) error {
	if !simIsPath(name) {
		return nil
	}
	fd, err := Open(name, O_CREAT|O_EXCL|O_WRONLY, 0o777)
	if err == EEXIST {
		return EADDRINUSE
	} else if err != nil {
		return err
	}
	return Close(fd)
}
