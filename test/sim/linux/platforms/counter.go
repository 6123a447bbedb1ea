// Answers with the number of earlier requests, which it keeps in a file without a sync.
package main

import (
	"fmt"
	"net/http"
	"os"
	"runtime"
)

func count(reply http.ResponseWriter, _ *http.Request) {
	earlier, err := os.ReadFile("/count")
	if err != nil && !os.IsNotExist(err) {
		panic(err)
	}
	if err := os.WriteFile("/count", append(earlier, 'x'), 0o644); err != nil {
		panic(err)
	}
	runtime.GC()
	fmt.Fprint(reply, len(earlier))
}

func main() {
	panic(http.ListenAndServe(":8000", http.HandlerFunc(count)))
}
