// Does what its first argument names.
package main

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/signal"
	"strconv"
	"sync"
	"time"

	"example.com/programs/etcd"
)

// A package may read its surroundings while it is initialized.
var instance, mode = os.Getenv("FAULTLINE_INSTANCE"), os.Args[1]

func main() {
	client := etcd.New()
	switch mode {
	case "register", "register-twice", "register-again":
		register(client)
	case "surroundings":
		describe(client)
	case "race":
		race(client)
	case "put":
		client.Put(os.Args[2], os.Args[3], 0)
	case "panic":
		client.Put("key", "value", 0)
		panic("on purpose")
	}
}

// register keeps a key with a lease of 10 s. After an expiry, "register" gives up. "register-twice" recovers only once.
func register(client *etcd.Client) {
	for expiries := 0; ; {
		number, _ := strconv.Atoi(instance)
		lease := uint64(time.Now().UnixMicro()*10) + uint64(number)
		if client.Grant(lease, 10) != nil || client.Put("service/"+instance, "up", lease) != nil {
			time.Sleep(time.Second)
			continue
		}
		for !client.KeepAlive(lease) {
			time.Sleep(time.Second)
		}
		if expiries++; mode == "register" || mode == "register-twice" && expiries == 2 {
			time.Sleep(time.Hour)
		}
	}
}

// describe prints what a service finds around it, and ends at SIGTERM.
func describe(client *etcd.Client) {
	stop := make(chan os.Signal, 1)
	signal.Notify(stop, stopSignal)
	hostname, _ := os.Hostname()
	config, _ := os.ReadFile(os.Args[2])
	os.WriteFile(os.Args[2], config, 0o644)
	os.WriteFile(os.Args[2]+".new", config, 0o644)
	os.WriteFile(os.Getenv("FAULTLINE_DIR")+"/"+hostname+".txt", config, 0o644)
	listener, err := net.Listen("tcp", ":8080")
	if err != nil {
		panic(err)
	}
	go http.Serve(listener, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, hostname) }))
	time.Sleep(time.Second)
	response, err := http.Get("http://instance-1:8080")
	if err != nil {
		panic(err)
	}
	peer, _ := io.ReadAll(response.Body)
	fmt.Printf("%s read %s, reached %s, found the set-up: %t\n", hostname, config, peer, client.Has("setup", "done"))
	fmt.Println("got", <-stop)
}

// race fails if a goroutine needs more than 20 ms between two locks.
func race(client *etcd.Client) {
	var mutex sync.Mutex
	for {
		client.Put("key", "value", 0)
		start := time.Now()
		mutex.Lock()
		mutex.Unlock()
		if time.Since(start) > 20*time.Millisecond {
			os.Exit(3)
		}
		time.Sleep(200 * time.Millisecond)
	}
}
