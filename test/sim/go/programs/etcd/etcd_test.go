package etcd

import (
	"os"
	"strings"
	"testing"
	"time"
)

func TestLeaseOfAnHour(t *testing.T) {
	client := New()
	if _, err := os.Stat("etcd.go"); err != nil {
		t.Fatal(err)
	}
	client.Grant(7, 3600)
	value := strings.Repeat("larger than a window ", 10_000)
	if err := client.Put("key", value, 7); err != nil || !client.Has("key", value) {
		t.Fatal("the key is missing:", err)
	}
	time.Sleep(3605 * time.Second)
	if client.Has("key", value) {
		t.Fatal("the key has outlived its lease")
	}
}

func TestWrong(t *testing.T) {
	New().Put("key", "old", 0)
	t.Error("this test always fails")
}
