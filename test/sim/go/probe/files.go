package main

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"
)

func init() {
	topics["files"] = files
	topics["modes"] = modes
	topics["links"] = links
	topics["devices"] = devices
	topics["prints to devices"] = func() {
		for _, path := range []string{"/dev/stdout", "/dev/stderr"} {
			must(os.WriteFile(path, []byte(path+"\n"), 0o644))
		}
		show("still open")
	}
}

func create(path, text string) *os.File {
	must(os.WriteFile(path, []byte(text), 0o644))
	return value(os.OpenFile(path, os.O_RDWR, 0))
}

func textIn(path string) string          { return string(value(os.ReadFile(path))) }
func modeOf(path string) os.FileMode     { return value(os.Lstat(path)).Mode() }
func linksOf(path string) uint64         { return uint64(value(os.Lstat(path)).Sys().(*syscall.Stat_t).Nlink) }
func tryOpen(path string, how int) error { return errorOf(os.OpenFile(path, how, 0o644)) }

func files() {
	file := create("a", "text")
	must(os.MkdirAll("d/e", 0o755))
	reader, writer := value(os.Open("a")), value(os.OpenFile("a", os.O_WRONLY|os.O_APPEND|os.O_SYNC, 0))
	show("write to a reader", errorOf(reader.WriteString("x")), errorOf(reader.WriteAt([]byte("x"), 0)), reader.Truncate(0))
	show("read from a writer", errorOf(writer.Read(make([]byte, 1))))
	show("append", errorOf(writer.WriteString("!")), textIn("a"))
	show("seek before the start", errorOf(file.Seek(-4096, io.SeekEnd)), value(file.Seek(-1, io.SeekEnd)))
	show("negative size", file.Truncate(-1))
	show("hole", errorOf(file.WriteAt([]byte("z"), 7)), []byte(textIn("a")))
	show("truncate", os.Truncate("a", 2), textIn("a"), os.Truncate("d", 0))
	show("allocate", syscall.Fallocate(int(file.Fd()), 0, 0, 9), syscall.Fallocate(int(file.Fd()), 1, 0, 99), len(textIn("a")))
	show("directory", tryOpen("d", os.O_WRONLY), errorOf(os.ReadFile("d")), value(os.Open("d")).Sync())
	show("below a file", tryOpen("a/b", 0), errorOf(os.Stat("a/")), os.Mkdir("a/b", 0o755), errorOf(os.Stat("a/../a")))
	show("missing", tryOpen("x", 0), tryOpen("x/y", os.O_CREATE), tryOpen("", 0), errorOf(os.Stat("")), os.Remove("x"))
	show("present", tryOpen("a", os.O_CREATE|os.O_EXCL), os.Mkdir("d", 0o755), os.Remove("d"), errorOf(os.ReadDir("a")))
	show("long name", tryOpen(strings.Repeat("n", 256), os.O_CREATE) != nil)
	show("rename", syscall.Rename("a", "d"), syscall.Rename("d", "a"), os.Rename("d", "d/e/f"), os.Rename("x", "y"))
	then := time.Unix(1_000_000_000, 123)
	show("times", os.Chtimes("a", then, then), os.Chtimes("a", then, time.Time{}), os.Chtimes("x", then, then))
	show("given time", value(os.Stat("a")).ModTime().UnixNano())
	value(file.WriteAt([]byte("T"), 0))
	show("time after a write", value(os.Stat("a")).ModTime().After(then))
	show("removed while open", os.Remove("a"), errorOf(reader.Read(make([]byte, 1))), errorOf(os.Stat("a")))
	root := value(os.OpenRoot("d"))
	show("root", root.Mkdir("f", 0o750), root.WriteFile("f/g", nil, 0o640), errorOf(root.Open("../d")), modeOf("d/f/g"))
	show("changes in a root", root.Rename("f/g", "f/h"), root.Remove("f/h"), root.RemoveAll("f"))
	show("remove all", os.RemoveAll("d"), len(value(os.ReadDir("."))))
}

func modes() {
	syscall.Umask(0o022)
	file := create("a", "text")
	must(os.Mkdir("d", 0o777))
	show("created", modeOf("a"), modeOf("d"), value(value(os.CreateTemp(".", "")).Stat()).Mode())
	show("umask", syscall.Umask(0o077), tryOpen("b", os.O_CREATE), modeOf("b"))
	show("chmod", os.Chmod("a", 0o440), modeOf("a"), os.Chmod("x", 0), os.Chmod("d", os.ModeSticky|0o700), modeOf("d"))
	show("read-only", tryOpen("a", os.O_RDWR), errorOf(file.WriteString("T")), syscall.Access("a", 2), syscall.Access("a", 4))
	show("write-only", file.Chmod(0o200), tryOpen("a", os.O_RDONLY), tryOpen("a", os.O_WRONLY))
	create("d/a", "")
	show("fixed directory", os.Chmod("d", 0o500), tryOpen("d/b", os.O_CREATE), os.Remove("d/a"), os.Rename("d/a", "c"))
	show("closed directory", os.Chmod("d", 0o600), errorOf(os.Stat("d/a")), os.Chmod("d", 0o700))
	show("owner", os.Chown("a", os.Getuid(), -1), os.Chown("a", os.Getuid()+1, -1), os.Chown("x", -1, -1))
}

func links() {
	create("a", "text")
	must(os.MkdirAll("d/e", 0o755))
	show("hard link", os.Link("a", "d/b"), linksOf("a"), os.SameFile(value(os.Stat("a")), value(os.Stat("d/b"))))
	show("refused", os.Link("a", "d/b"), os.Link("x", "y"), os.Link("d", "y"), os.Symlink("x", "a"), errorOf(os.Readlink("a")))
	create("d/b", "changed")
	show("one file", textIn("a"), os.Rename("a", "d/b"), linksOf("a"), os.Remove("a"), linksOf("d/b"), textIn("d/b"))
	show("symbolic link", os.Symlink("d/e", "s"), value(os.Readlink("s")), modeOf("s"), value(os.Stat("s")).IsDir())
	show("parent of its target", textIn("s/../b"), value(filepath.EvalSymlinks("s/../b")))
	show("absolute", os.Symlink(value(filepath.Abs("d/b")), "t"), textIn("t"), tryOpen("t", syscall.O_NOFOLLOW))
	show("dangling", os.Symlink("new", "u"), errorOf(os.Stat("u")), tryOpen("u", os.O_CREATE|os.O_EXCL))
	show("created through a link", tryOpen("u", os.O_CREATE), modeOf("new").IsRegular())
	show("loop", os.Symlink("v", "v"), tryOpen("v", 0))
	show("replaced", os.Rename("t", "u"), textIn("u"), os.RemoveAll("s"), modeOf("d/e").IsDir())
	for _, entry := range value(os.ReadDir(".")) {
		show("entry", entry.Name(), entry.Type())
	}
}

func devices() {
	show("null", os.WriteFile(os.DevNull, []byte("text"), 0), textIn(os.DevNull), modeOf(os.DevNull))
	for _, name := range []string{"zero", "random", "urandom"} {
		bytes := make([]byte, 32)
		value(io.ReadFull(value(os.Open("/dev/"+name)), bytes))
		show(name, strings.Trim(string(bytes), "\x00") == "")
	}
	show("directory", value(os.Stat("/dev")).IsDir(), os.MkdirAll(filepath.Dir("/dev/stdout"), 0o755))
	// Linux cannot open a socket again, and the output of a test is one.
	show("standard streams", errorOf(os.Stat("/dev/stdout")), errorOf(os.Stat("/dev/stderr")))
}
