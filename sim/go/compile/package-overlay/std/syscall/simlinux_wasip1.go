// Names that programs for Linux commonly use. Limits have no effect.

package syscall

const (
	RUSAGE_SELF      = 0
	SIGIO, SIGVTALRM = SIGPOLL, SIGVTARLM
)

func Getrlimit(resource int, limit *Rlimit) error {
	*limit = Rlimit{Cur: 1 << 20, Max: 1 << 20}
	return nil
}

func Setrlimit(resource int, limit *Rlimit) error { return nil }
func Getrusage(who int, usage *Rusage) error      { return nil }
