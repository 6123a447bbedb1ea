package main

import "os"

func init() {
	topics["files"] = func() {
		must(os.WriteFile("a", []byte("text"), 0o644))
		show("read", string(value(os.ReadFile("a"))))
	}
}
