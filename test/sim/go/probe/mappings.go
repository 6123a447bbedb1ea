package main

import (
	"os"
	"syscall"
	"time"
	"unsafe"
)

const page, readWrite = 4096, syscall.PROT_READ | syscall.PROT_WRITE

func mapped(file *os.File, offset int64, length, protection, flags int) ([]byte, error) {
	return syscall.Mmap(int(file.Fd()), offset, length, protection, flags)
}

func msync(data []byte) syscall.Errno {
	_, _, errno := syscall.Syscall(syscall.SYS_MSYNC, uintptr(unsafe.Pointer(&data[0])), uintptr(len(data)), syscall.MS_SYNC)
	return errno
}

func init() {
	topics["mappings"] = mappings
	topics["leaves files"] = leaveFiles
	topics["maps a file"] = func() {
		data := value(mapped(create("shared", "text"), 0, 4, readWrite, syscall.MAP_SHARED))
		show("mapped", len(data))
		time.Sleep(time.Hour)
	}
}

func mappings() {
	file := create("a", "text")
	shared := value(mapped(file, 0, 2*page, readWrite, syscall.MAP_SHARED))
	private := value(mapped(file, 0, 4, readWrite, syscall.MAP_PRIVATE))
	shared[0], private[0] = 'n', 'p'
	show("store", textIn("a"), string(private))
	shared[1] = 'E'
	value(file.WriteAt([]byte("X"), 2))
	show("store and write", string(shared[:4]), textIn("a"))
	must(file.Truncate(2 * page))
	shared[page] = '2'
	second := value(mapped(file, page, page, syscall.PROT_READ, syscall.MAP_SHARED))
	show("offset", string(second[:1]), msync(shared) == 0, msync(shared[1:]))
	show("cut off", file.Truncate(2), shared[:4])
	shared[0] = 'l'
	show("unmapped", file.Close(), syscall.Munmap(shared), textIn("a"), syscall.Munmap(shared))
	reader := value(os.Open("a"))
	show("refused", errorOf(mapped(reader, 0, 1, readWrite, syscall.MAP_SHARED)), errorOf(mapped(reader, 1, 1, syscall.PROT_READ, syscall.MAP_SHARED)))
	show("empty", errorOf(mapped(reader, 0, 0, syscall.PROT_READ, syscall.MAP_SHARED)))
	for range 2 {
		plain := value(syscall.Mmap(-1, 0, page, readWrite, syscall.MAP_ANON|syscall.MAP_PRIVATE))
		show("anonymous", plain[9])
		plain[9] = 1
		must(syscall.Munmap(plain))
	}
}

// leaveFiles writes "new" into files that hold "old", each in another way, and waits for its end.
func leaveFiles() {
	old := func(name string) *os.File {
		file := create(name, "old")
		must(file.Sync())
		return file
	}
	store := func(file *os.File) []byte {
		data := value(mapped(file, 0, 3, readWrite, syscall.MAP_SHARED))
		copy(data, "new")
		return data
	}
	msync(store(old("msync")))
	file := old("fsync")
	store(file)
	must(file.Sync())
	store(old("store"))
	for name, flag := range map[string]int{"O_SYNC": syscall.O_SYNC, "O_DSYNC": syscall.O_DSYNC, "write": 0} {
		old(name)
		value(value(os.OpenFile(name, os.O_WRONLY|flag, 0)).WriteString("new"))
	}
	show("written")
	time.Sleep(time.Hour)
}
