package main

import (
	"errors"
	"net"
	"os"
	"slices"
	"syscall"
	"time"
)

func init() {
	topics["appends to a full disk"] = func() {
		file := create("log", string(make([]byte, 4000)))
		show("created")
		time.Sleep(time.Second)
		value(file.Seek(4000, 0))
		count, err := file.Write(make([]byte, 1000))
		show("appended", count, errors.Is(err, syscall.ENOSPC), value(file.Stat()).Size())
	}
	topics["renames and overwrites"] = func() {
		create("old", "text")
		database := create("db", "old")
		must(database.Sync())
		must(os.Rename("old", "new"))
		value(database.WriteAt([]byte("new"), 0))
		must(syscall.Fdatasync(int(database.Fd())))
	}
	topics["lists names"] = func() {
		must(os.Mkdir("wal", 0o755))
		for _, name := range "12345678" {
			create("wal/"+string(name), "")
		}
		names := value(value(os.Open("wal")).Readdirnames(0))
		show("sorted", slices.IsSorted(names), len(names))
	}
	topics["reads with and without keep-alive"] = func() {
		for name, keepAlive := range map[string]time.Duration{"default": 0, "off": -1} {
			connection := value((&net.Dialer{KeepAlive: keepAlive}).Dial("tcp", "n2:80"))
			must(connection.SetDeadline(time.Now().Add(time.Hour)))
			go func() {
				_, err := connection.Read(make([]byte, 1))
				show(name, errors.Is(err, syscall.ECONNRESET), errors.Is(err, os.ErrDeadlineExceeded))
			}()
		}
		show("connected")
		time.Sleep(2 * time.Hour)
	}
}
