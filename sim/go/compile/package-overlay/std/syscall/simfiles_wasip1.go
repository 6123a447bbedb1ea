// The calls for files that Linux has and WASI lacks: modes, owners, free space, and locks on ranges.

package syscall

import "unsafe"

const (
	O_ACCMODE, O_DSYNC, O_RSYNC, O_LARGEFILE = 3, O_SYNC, O_SYNC, 0
	// These have no effect on a file.
	O_NONBLOCK, O_NOCTTY, O_DIRECT, O_NOATIME = 04000, 0100000, 040000, 01000000
)

// The number of ext4, whose rules for durability the disk has.
const simFileSystemType = 0xef53

const simBlockBytes, simDiskBytes = 4096, 64 << 30

var simUmask uint32 = 022

func Umask(mask int) int {
	old := simUmask
	simUmask = uint32(mask) & 0777
	return int(old)
}

//go:wasmimport sim open
//go:noescape
func simOpen(mode uint32, dirFd int32, follows lookupflags, path *byte, length size, flags oflags, wanted, inherited rights, fdFlags fdflags, fd *int32) Errno

//go:wasmimport sim mkdir
func simMkdir(mode uint32, dirFd int32, path string) Errno

//go:wasmimport sim chmod
func simChmod(mode uint32, dirFd int32, follows lookupflags, path string) Errno

//go:wasmimport sim fchmod
func simFchmod(mode uint32, fd int32) Errno

// SimAwait waits for a call that a slow disk has delayed.
func SimAwait(err error) error { return simAwait(err) }

func simPath(path string) (int32, string) {
	dirFd, start, length := preparePath(path)
	if path == "" {
		length = 0
	}
	return dirFd, unsafe.String(start, length)
}

func Mkdir(path string, mode uint32) error {
	dirFd, path := simPath(path)
	return Mkdirat(int(dirFd), path, mode)
}

func Mkdirat(dirFd int, path string, mode uint32) error {
	return errnoErr(simMkdir(mode&01777&^simUmask, int32(dirFd), path))
}

func Chmod(path string, mode uint32) error {
	dirFd, path := simPath(path)
	return Fchmodat(int(dirFd), path, mode, 0)
}

// Fchmodat follows a symbolic link, whatever the flags say.
func Fchmodat(dirFd int, path string, mode uint32, flags int) error {
	return errnoErr(simChmod(mode&07777, int32(dirFd), LOOKUP_SYMLINK_FOLLOW, path))
}

func Fchmod(fd int, mode uint32) error { return errnoErr(simFchmod(mode&07777, int32(fd))) }

// simChown is for a user who is not root. It owns each file already, and cannot give one away.
func simChown(errOfStat error, uid, gid int) error {
	if errOfStat == nil && (uid != -1 && uid != Getuid() || gid != -1 && gid != Getgid()) {
		return EPERM
	}
	return errOfStat
}

func Chown(path string, uid, gid int) error  { return simChown(Stat(path, new(Stat_t)), uid, gid) }
func Lchown(path string, uid, gid int) error { return simChown(Lstat(path, new(Stat_t)), uid, gid) }
func Fchown(fd, uid, gid int) error          { return simChown(Fstat(fd, new(Stat_t)), uid, gid) }

func Fchownat(dirFd int, path string, uid, gid, flags int) error {
	errno := path_filestat_get(int32(dirFd), 0, unsafe.StringData(path), size(len(path)), unsafe.Pointer(new(Stat_t)))
	return simChown(errnoErr(errno), uid, gid)
}

func Access(path string, wanted uint32) error {
	var status Stat_t
	if err := Stat(path, &status); err != nil {
		return err
	}
	if status.Mode>>6&wanted != wanted {
		return EACCES
	}
	return nil
}

// SimCompleteStatus derives the fields that only Linux has.
func SimCompleteStatus(status *Stat_t) {
	status.Uid, status.Gid = uint32(Getuid()), uint32(Getgid())
	status.Blksize, status.Blocks = simBlockBytes, (status.Size+511)/512
	status.Atim = NsecToTimespec(int64(status.Atime))
	status.Mtim = NsecToTimespec(int64(status.Mtime))
	status.Ctim = NsecToTimespec(int64(status.Ctime))
}

type Statfs_t struct {
	Type, Bsize                         int64
	Blocks, Bfree, Bavail, Files, Ffree uint64
	Namelen, Frsize, Flags              int64
}

// simFreeBytes is infinite unless a fault has filled the disk.
//
//go:wasmimport sim free_bytes
func simFreeBytes() float64

func simStatfs(errOfStat error, status *Statfs_t) error {
	const count = simDiskBytes / simBlockBytes
	if errOfStat == nil {
		free := uint64(min(simFreeBytes(), simDiskBytes)) / simBlockBytes
		*status = Statfs_t{simFileSystemType, simBlockBytes, count, free, free, count, count, 255, simBlockBytes, 0}
	}
	return errOfStat
}

func Statfs(path string, status *Statfs_t) error { return simStatfs(Stat(path, new(Stat_t)), status) }
func Fstatfs(fd int, status *Statfs_t) error     { return simStatfs(Fstat(fd, new(Stat_t)), status) }

//go:wasmimport wasi_snapshot_preview1 fd_datasync
func simDataSync(fd int32) Errno

func Fdatasync(fd int) error { return simAwait(errnoErr(simDataSync(int32(fd)))) }

// SyncFileRange makes nothing durable, which is all that Linux promises.
func SyncFileRange(fd int, offset, length int64, flags int) error { return Fstat(fd, new(Stat_t)) }

//go:wasmimport sim allocate
func simAllocate(fd int32, end int64, keepsSize bool) Errno

// Fallocate refuses to punch holes and to move data, as some file systems do.
func Fallocate(fd int, mode uint32, offset, length int64) error {
	const keepSize = 1
	if offset < 0 || length <= 0 {
		return EINVAL
	}
	if mode&^keepSize != 0 {
		return EOPNOTSUPP
	}
	return simAwait(errnoErr(simAllocate(int32(fd), offset+length, mode == keepSize)))
}

// sim/guest/host/lock-calls.ts has the same layout.
type Flock_t struct {
	Type, Whence int16
	Start, Len   int64
	Pid          int32
}

// simLockRange sets a lock, or describes a rival. With a process id of -1, the lock belongs to the open file.
//
//go:wasmimport sim lock_range
//go:noescape
func simLockRange(fd int32, isQuery bool, processId int32, lock unsafe.Pointer) Errno

func FcntlFlock(fd uintptr, command int, lock *Flock_t) error {
	// Linux has each of the three commands again from F_OFD_GETLK on.
	const firstForOpenFile = 36
	processId := int32(Getpid())
	if command >= firstForOpenFile {
		command, processId = command-firstForOpenFile+F_GETLK, -1
	}
	if command < F_GETLK || command > F_SETLKW {
		return EINVAL
	}
	for {
		errno := simLockRange(int32(fd), command == F_GETLK, processId, unsafe.Pointer(lock))
		if errno != EAGAIN || command != F_SETLKW {
			return errnoErr(errno)
		}
		simSleep(1e6)
	}
}
