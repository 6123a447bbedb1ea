// Names that programs for Linux commonly use. Limits have no effect.

package syscall

const (
	RUSAGE_SELF      = 0
	SIGIO, SIGVTALRM = SIGPOLL, SIGVTARLM
)

type Statfs_t struct {
	Type, Bsize                         int64
	Blocks, Bfree, Bavail, Files, Ffree uint64
	Frsize                              int64
}

// Statfs reports an empty disk of 64 GiB.
func Statfs(path string, stat *Statfs_t) error {
	const count = 1 << 24
	*stat = Statfs_t{Bsize: 4096, Frsize: 4096, Blocks: count, Bfree: count, Bavail: count, Files: count, Ffree: count}
	return nil
}

func Getrlimit(resource int, limit *Rlimit) error {
	*limit = Rlimit{Cur: 1 << 20, Max: 1 << 20}
	return nil
}

func Setrlimit(resource int, limit *Rlimit) error { return nil }
func Getrusage(who int, usage *Rusage) error      { return nil }
func Fdatasync(fd int) error                      { return Fsync(fd) }
