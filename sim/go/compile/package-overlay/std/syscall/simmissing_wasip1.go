// The calls that the host lacks. Each ends the run without a verdict, because a program for Linux does not expect it to
// fail. A call that libraries only try gets an answer that Linux could give.

package syscall

import "internal/strconv"

const (
	SYS_IOCTL, SYS_MADVISE = 16, 28
	TCGETS, TIOCGWINSZ     = 0x5401, 0x5413
)

//go:wasmimport sim missing
//go:noescape
func simMissing(name string) Errno

// SimMissing ends the process, unless its owner prefers ENOSYS.
func SimMissing(name string) Errno { return simMissing(name) }

func Syscall6(number, a1, a2, a3, a4, a5, a6 uintptr) (r1, r2 uintptr, err Errno) {
	switch {
	case number == SYS_IOCTL && (a2 == TCGETS || a2 == TIOCGWINSZ):
		return ^uintptr(0), 0, ENOTTY
	case number == SYS_MADVISE:
		return 0, 0, 0
	}
	if r1, err = simFileCall(number, a1, a2, a3, a4); err == ENOSYS {
		err = SimMissing("the system call " + strconv.Itoa(int(number)))
	}
	if err != 0 {
		r1 = ^uintptr(0)
	}
	return r1, 0, err
}

func Syscall(number, a1, a2, a3 uintptr) (r1, r2 uintptr, err Errno) {
	return Syscall6(number, a1, a2, a3, 0, 0, 0)
}

func RawSyscall(number, a1, a2, a3 uintptr) (r1, r2 uintptr, err Errno) {
	return Syscall6(number, a1, a2, a3, 0, 0, 0)
}

func RawSyscall6(number, a1, a2, a3, a4, a5, a6 uintptr) (r1, r2 uintptr, err Errno) {
	return Syscall6(number, a1, a2, a3, a4, a5, a6)
}

func Exec(string, []string, []string) error { return SimMissing("execve") }
func StartProcess(string, []string, *ProcAttr) (int, uintptr, error) {
	return 0, 0, SimMissing("execve")
}
func Sendfile(int, int, *int64, int) (int, error) { return 0, SimMissing("sendfile") }
func Dup(int) (int, error)                        { return -1, SimMissing("dup") }
func Dup2(int, int) error                         { return SimMissing("dup2") }
func Pipe([]int) error                            { return SimMissing("pipe") }

// A process has no children.
func Wait4(int, *WaitStatus, int, *Rusage) (int, error) { return -1, ECHILD }
