package main

import (
	"errors"
	"os"
	"os/exec"
	"os/signal"
	"os/user"
	"syscall"
	"time"
)

func init() {
	topics["signals"] = signals
	topics["errors"] = errorTexts
}

func signals() {
	raise := func(numbers ...syscall.Signal) {
		for _, number := range numbers {
			must(syscall.Kill(os.Getpid(), number))
		}
	}
	caught := make(chan os.Signal, 2)
	signal.Notify(caught, syscall.SIGINT, syscall.SIGTERM)
	signal.Ignore(syscall.SIGHUP)
	raise(syscall.SIGHUP, syscall.SIGUSR1, syscall.SIGWINCH, syscall.SIGCHLD, syscall.SIGPIPE, syscall.SIGTERM)
	show("after ignored and harmless signals", <-caught, signal.Ignored(syscall.SIGHUP))
	raise(syscall.SIGINT, syscall.SIGTERM)
	show("two at once differ", <-caught != <-caught)
	must(value(os.FindProcess(os.Getpid())).Signal(os.Interrupt))
	show("through os.Process", <-caught)
	signal.Stop(caught)
	show("the process has a user", value(user.Current()).Username != "")
	first := time.Now().UnixNano()
	for time.Now().UnixNano() == first {
	}
	fractions := 0
	for range 1000 {
		fractions += time.Now().Nanosecond() % 1000
	}
	show("the wall clock has nanoseconds", fractions > 0)
}

func errorTexts() {
	for _, number := range []syscall.Errno{
		syscall.EACCES, syscall.EADDRINUSE, syscall.EADDRNOTAVAIL, syscall.EAFNOSUPPORT, syscall.EAGAIN, syscall.EBADF,
		syscall.EBUSY, syscall.ECONNABORTED, syscall.ECONNREFUSED, syscall.ECONNRESET, syscall.EDQUOT, syscall.EEXIST,
		syscall.EFBIG, syscall.EHOSTUNREACH, syscall.EINTR, syscall.EINVAL, syscall.EIO, syscall.EISDIR, syscall.ELOOP,
		syscall.EMFILE, syscall.ENETUNREACH, syscall.ENOENT, syscall.ENOMEM, syscall.ENOSPC, syscall.ENOSYS,
		syscall.ENOTCONN, syscall.ENOTDIR, syscall.ENOTEMPTY, syscall.ENOTSUP, syscall.EPERM, syscall.EPIPE,
		syscall.EROFS, syscall.ETIMEDOUT, syscall.EXDEV,
	} {
		show(number.Error(), number.Timeout(), number.Temporary(), errors.Is(number, errors.ErrUnsupported))
	}
	_, _, errno := syscall.Syscall(syscall.SYS_IOCTL, 1, syscall.TCGETS, 0)
	show("the output is no terminal", errno)
	show("a search for a command", errors.Is(errorOf(exec.LookPath("no-such-command")), exec.ErrNotFound))
	var limit syscall.Rlimit
	show("limits", syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit), syscall.Setrlimit(syscall.RLIMIT_NOFILE, &limit))
}
