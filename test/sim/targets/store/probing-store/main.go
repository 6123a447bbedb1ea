// A store in memory, with further answers for probes.mjs. Arguments: an address for HTTP, and one at which it
// counts the bytes of a connection.
package main

import (
	"compress/gzip"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"sync"
)

func main() {
	var values sync.Map
	http.HandleFunc("PUT /keys/{key}", func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		values.Store(r.PathValue("key"), body)
	})
	http.HandleFunc("GET /keys/{key}", func(w http.ResponseWriter, r *http.Request) {
		if value, isSet := values.Load(r.PathValue("key")); isSet {
			w.Write(value.([]byte))
		}
	})
	http.HandleFunc("/echo", func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		fmt.Fprintf(w, "%s body=%q accept=%q encoding=%q", r.Method, body, r.Header.Get("Accept"), r.Header.Get("Accept-Encoding"))
	})
	http.HandleFunc("/gzip", func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Encoding", "gzip")
		packer := gzip.NewWriter(w)
		packer.Write([]byte("plain"))
		packer.Close()
	})
	http.HandleFunc("/drop", func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) })
	http.HandleFunc("/stream", func(w http.ResponseWriter, r *http.Request) {
		w.Write([]byte("first"))
		w.(http.Flusher).Flush()
		<-r.Context().Done()
	})
	http.Handle("/moved", http.RedirectHandler("/echo", http.StatusSeeOther))
	listener, _ := net.Listen("tcp", os.Args[2])
	go func() {
		for c, err := listener.Accept(); err == nil; c, err = listener.Accept() {
			go func() {
				count, _ := io.Copy(io.Discard, c)
				fmt.Fprint(c, count)
				c.Close()
			}()
		}
	}()
	http.ListenAndServe(os.Args[1], nil)
}
