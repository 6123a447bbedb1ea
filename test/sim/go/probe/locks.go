package main

import (
	"os"
	"syscall"
	"time"
)

// The commands of fcntl whose locks belong to an open file.
const getOwnLock, setOwnLock = 36, 37

func flock(file *os.File, how int) error { return syscall.Flock(int(file.Fd()), how) }

func lockRange(file *os.File, command int, kind int16, start, length int64) error {
	return syscall.FcntlFlock(file.Fd(), command, &syscall.Flock_t{Type: kind, Start: start, Len: length})
}

func init() {
	topics["locks"] = locks
	topics["holds flock"] = func() { hold(func(file *os.File) error { return flock(file, syscall.LOCK_EX) }) }
	topics["holds fcntl"] = func() {
		hold(func(file *os.File) error { return lockRange(file, syscall.F_SETLKW, syscall.F_WRLCK, 0, 0) })
	}
}

func hold(lock func(*os.File) error) {
	file := create("lock", "")
	defer file.Close()
	show("locked", lock(file))
	time.Sleep(time.Hour)
}

func locks() {
	const shared, exclusive = syscall.LOCK_SH | syscall.LOCK_NB, syscall.LOCK_EX | syscall.LOCK_NB
	first, second, reader := create("a", ""), create("a", ""), value(os.Open("a"))
	show("shared", flock(first, shared), flock(second, shared), flock(reader, exclusive), flock(first, 0))
	show("exclusive", flock(first, syscall.LOCK_UN), flock(second, exclusive), flock(first, shared))
	time.AfterFunc(time.Millisecond, func() { must(flock(second, syscall.LOCK_UN)) })
	show("waits", flock(first, syscall.LOCK_EX))
	show("one process", lockRange(first, syscall.F_SETLK, syscall.F_WRLCK, 0, 0), lockRange(second, syscall.F_SETLK, syscall.F_WRLCK, 0, 0))
	show("wrong access", lockRange(reader, syscall.F_SETLK, syscall.F_WRLCK, 0, 0))
	show("two kinds", lockRange(second, setOwnLock, syscall.F_WRLCK, 10, 10))
	show("any close releases", reader.Close(), lockRange(second, setOwnLock, syscall.F_WRLCK, 10, 10))
	show("ranges", lockRange(first, setOwnLock, syscall.F_RDLCK, 0, 10), lockRange(first, setOwnLock, syscall.F_RDLCK, 19, 1))
	must(lockRange(second, setOwnLock, syscall.F_UNLCK, 10, 5))
	rival := syscall.Flock_t{Type: syscall.F_WRLCK}
	show("rival", syscall.FcntlFlock(first.Fd(), getOwnLock, &rival), rival.Type == syscall.F_WRLCK, rival.Start, rival.Len, rival.Pid)
	show("after a close", first.Close(), flock(second, exclusive))
}
