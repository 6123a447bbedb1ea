// Tries calls of the operating system, and prints their results. The output must be the same on Linux and in the
// simulator, so it contains no path, port, time or id. The arguments are a topic and an empty directory.
package main

import (
	"fmt"
	"os"
)

// Each file adds its topics.
var topics = map[string]func(){}

func main() {
	must(os.Chdir(os.Args[2]))
	topics[os.Args[1]]()
}

func show(what string, results ...any) {
	fmt.Println(append([]any{what + ":"}, results...)...)
}

func must(err error) {
	if err != nil {
		panic(err)
	}
}

func value[Value any](result Value, err error) Value {
	must(err)
	return result
}

// errorOf drops the first of two results.
func errorOf(_ any, err error) error { return err }
