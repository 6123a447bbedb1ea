// Adds the latency of a disk, file locks and read-only shared mappings.

package syscall

import "unsafe"

const (
	LOCK_SH, LOCK_EX, LOCK_NB, LOCK_UN = 1, 2, 4, 8
	PROT_READ, MAP_SHARED, MADV_RANDOM = 1, 1, 1
	EWOULDBLOCK                        = EAGAIN
)

// Provided by the runtime.
func simSleep(ns int64)

// An error number from this one on is a ticket: the host ends the call later.
const simFirstTicket = 1 << 16

// simTicket returns the nanoseconds to wait before asking again, or else the negated error number of the ended call.
//
//go:wasmimport sim ticket
func simTicket(ticket Errno) float64

// simAwait blocks only the calling goroutine, as a system call blocks only its thread.
func simAwait(err error) error {
	ticket, _ := err.(Errno)
	for ticket >= simFirstTicket {
		answer := simTicket(ticket)
		if answer <= 0 {
			return errnoErr(Errno(-answer))
		}
		simSleep(int64(answer))
	}
	return err
}

func simAwaitWrite(written int, err error, size int) (int, error) {
	if err == nil {
		return written, nil
	}
	if err = simAwait(err); err != nil {
		return 0, err
	}
	return size, nil
}

func Write(fd int, b []byte) (int, error) {
	written, err := simWrite(fd, b)
	return simAwaitWrite(written, err, len(b))
}

func Pwrite(fd int, b []byte, offset int64) (int, error) {
	written, err := simPwrite(fd, b, offset)
	return simAwaitWrite(written, err, len(b))
}

func Fsync(fd int) error                 { return simAwait(simFsync(fd)) }
func Ftruncate(fd int, size int64) error { return simAwait(simFtruncate(fd, size)) }
func Rename(from, to string) error       { return simAwait(simRename(from, to)) }
func Unlink(path string) error           { return simAwait(simUnlink(path)) }

//go:wasmimport sim flock
func simFlock(fd, how int32) Errno

func Flock(fd, how int) error {
	for {
		if errno := simFlock(int32(fd), int32(how)); errno != EAGAIN || how&LOCK_NB != 0 {
			return errnoErr(errno)
		}
		simSleep(1e6)
	}
}

// simMmap returns memory into which the host copies the file and each later write to it. It may shorten the length.
//
//go:wasmimport sim mmap
//go:noescape
func simMmap(fd int32, at, length *uint64) Errno

//go:wasmimport sim munmap
func simMunmap(at unsafe.Pointer)

func Mmap(fd int, offset int64, length, prot, flags int) ([]byte, error) {
	if offset != 0 || prot != PROT_READ {
		return nil, ENOTSUP
	}
	at, size := uint64(0), uint64(length)
	if errno := simMmap(int32(fd), &at, &size); errno != 0 {
		return nil, errno
	}
	return unsafe.Slice((*byte)(unsafe.Pointer(uintptr(at))), size), nil
}

func Munmap(b []byte) error {
	simMunmap(unsafe.Pointer(unsafe.SliceData(b)))
	return nil
}

// UnixRights lets go-systemd compile. The simulation has no journal.
func UnixRights(...int) []byte { return nil }

// SimOptionIgnored is the result of setting a socket option. etcd closes a connection if it cannot set keep-alive.
var SimOptionIgnored error
