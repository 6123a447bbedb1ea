// The variants of the calls for datagrams that take one kind of address.

package unix

import "syscall"

var (
	RecvfromInet4, RecvfromInet6 = recvfrom[syscall.SockaddrInet4], recvfrom[syscall.SockaddrInet6]
	RecvmsgInet4, RecvmsgInet6   = recvmsg[syscall.SockaddrInet4], recvmsg[syscall.SockaddrInet6]
	SendtoInet4, SendtoInet6     = syscall.Sendto, syscall.Sendto
	SendmsgNInet4, SendmsgNInet6 = syscall.SendmsgN, syscall.SendmsgN
)

func recvmsg[Address any](fd int, p, oob []byte, flags int, from *Address) (int, int, int, error) {
	n, oobn, resultFlags, sender, err := syscall.Recvmsg(fd, p, oob, flags)
	if err == nil {
		*from = *sender.(*Address)
	}
	return n, oobn, resultFlags, err
}

func recvfrom[Address any](fd int, p []byte, flags int, from *Address) (int, error) {
	n, _, _, err := recvmsg(fd, p, nil, flags, from)
	return n, err
}
