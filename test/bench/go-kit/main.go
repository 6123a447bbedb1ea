// A service that announces itself with go-kit's defaults, and does nothing else.
package main

import (
	"context"
	"os"
	"strings"
	"time"

	"github.com/go-kit/kit/sd/etcdv3"
)

func main() {
	name, _ := os.Hostname()
	members := strings.Split(os.Getenv("ETCD_ENDPOINTS"), ",")
	for {
		client, err := etcdv3.NewClient(context.Background(), members, etcdv3.ClientOptions{})
		if err == nil && client.Register(etcdv3.Service{Key: "services/" + name, Value: name}) == nil {
			select {}
		}
		time.Sleep(time.Second)
	}
}
