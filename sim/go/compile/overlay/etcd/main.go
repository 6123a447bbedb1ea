// Starts an unmodified etcd. The arguments come from the standard input, separated by zero bytes, because all members
// start from copies of one initialized process.
package main

import (
	"io"
	"os"
	"strings"

	"go.etcd.io/etcd/server/v3/etcdmain"
)

func main() {
	arguments, err := io.ReadAll(os.Stdin)
	if err != nil {
		panic(err)
	}
	os.Args = strings.Split(string(arguments), "\x00")
	etcdmain.Main(os.Args)
}
