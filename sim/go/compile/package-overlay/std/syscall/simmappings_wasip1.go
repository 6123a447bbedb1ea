// Mappings of files and of plain memory, and the numbers with which libraries make calls for files directly.

package syscall

import "unsafe"

const (
	PROT_NONE, PROT_WRITE                       = 0, 2
	MAP_FILE, MAP_PRIVATE, MAP_FIXED            = 0, 2, 0x10
	MAP_ANON, MAP_ANONYMOUS                     = 0x20, 0x20
	MAP_NORESERVE, MAP_POPULATE                 = 0x4000, 0x8000
	MS_ASYNC, MS_INVALIDATE, MS_SYNC            = 1, 2, 4
	MADV_NORMAL, MADV_SEQUENTIAL                = 0, 2
	MADV_WILLNEED, MADV_DONTNEED                = 3, 4
	SYS_MUNMAP, SYS_MREMAP, SYS_MSYNC           = 11, 25, 26
	SYS_FLOCK, SYS_FSYNC, SYS_FDATASYNC         = 73, 74, 75
	SYS_READAHEAD, SYS_FADVISE64, SYS_FALLOCATE = 187, 221, 285
)

// simMap may shorten the length. See sim/guest/host/mappings.ts.
//
//go:wasmimport sim map
//go:noescape
func simMap(fd int32, offset int64, protection, flags int32, at, length *uint64) Errno

//go:wasmimport sim remap
//go:noescape
func simRemap(mayMove bool, at, length *uint64) Errno

//go:wasmimport sim mapped_bytes
func simMappedBytes(at uintptr) int32

//go:wasmimport sim msync
func simMsync(at uintptr, waits bool) Errno

func Mmap(fd int, offset int64, length, protection, flags int) ([]byte, error) {
	at, size := uint64(0), uint64(length)
	if errno := simMap(int32(fd), offset, int32(protection), int32(flags), &at, &size); errno != 0 {
		return nil, errno
	}
	return unsafe.Slice((*byte)(unsafe.Pointer(uintptr(at))), size), nil
}

func Munmap(data []byte) error {
	at := unsafe.Pointer(unsafe.SliceData(data))
	if int(simMappedBytes(uintptr(at))) != len(data) {
		return EINVAL
	}
	simMunmap(at)
	return nil
}

func Madvise([]byte, int) error { return nil }
func Mlock([]byte) error        { return nil }
func Munlock([]byte) error      { return nil }

// simFileCall returns ENOSYS for any other call, and for the end of a part of a mapping.
func simFileCall(number, a1, a2, a3, a4 uintptr) (result uintptr, errno Errno) {
	var err error
	switch number {
	case SYS_MUNMAP:
		if Munmap(unsafe.Slice((*byte)(unsafe.Pointer(a1)), a2)) != nil {
			return 0, ENOSYS
		}
	case SYS_MREMAP:
		const mayMove = 1
		at, length := uint64(a1), uint64(a3)
		if int(simMappedBytes(a1)) != int(a2) || a4&^mayMove != 0 {
			return 0, ENOSYS
		}
		errno = simRemap(a4 == mayMove, &at, &length)
		return uintptr(at), errno
	case SYS_MSYNC:
		if a2 > 0 {
			err = simAwait(errnoErr(simMsync(a1, a3&MS_SYNC != 0)))
		}
	case SYS_FLOCK:
		err = Flock(int(a1), int(a2))
	case SYS_FSYNC:
		err = Fsync(int(a1))
	case SYS_FDATASYNC:
		err = Fdatasync(int(a1))
	case SYS_FALLOCATE:
		err = Fallocate(int(a1), uint32(a2), int64(a3), int64(a4))
	case SYS_READAHEAD, SYS_FADVISE64:
	default:
		return 0, ENOSYS
	}
	errno, _ = err.(Errno)
	return 0, errno
}
