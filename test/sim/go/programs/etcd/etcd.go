// Package etcd makes the few calls that the tests need. It uses only Go's library, which compiles far faster than clientv3.
package etcd

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"io"
	"net/http"
	"os"
	"strings"
	"time"
)

type Client struct {
	URL  string
	http http.Client
}

// New connects to the first endpoint, by the name localhost.
func New() *Client {
	var protocols http.Protocols
	protocols.SetUnencryptedHTTP2(true)
	url, _, _ := strings.Cut(os.Getenv("ETCD_ENDPOINTS"), ",")
	url = strings.Replace(url, "127.0.0.1", "localhost", 1)
	return &Client{url, http.Client{Transport: &http.Transport{Protocols: &protocols}, Timeout: 2 * time.Second}}
}

func (c *Client) Grant(lease, ttlSeconds uint64) error {
	_, err := c.call("Lease/LeaseGrant", number(1, ttlSeconds), number(2, lease))
	return err
}

func (c *Client) Put(key, value string, lease uint64) error {
	_, err := c.call("KV/Put", text(1, key), text(2, value), number(3, lease))
	return err
}

// Has tells whether the value of the key contains that text.
func (c *Client) Has(key, value string) bool {
	reply, _ := c.call("KV/Range", text(1, key))
	return bytes.Contains(reply, []byte(value))
}

// KeepAlive returns true if the lease has expired. The reply then does not end with a time to live.
func (c *Client) KeepAlive(lease uint64) (hasExpired bool) {
	reply, err := c.call("Lease/LeaseKeepAlive", number(1, lease))
	return err == nil && bytes.HasSuffix(reply, number(2, lease))
}

func (c *Client) call(method string, fields ...[]byte) ([]byte, error) {
	message := bytes.Join(fields, nil)
	body := append(binary.BigEndian.AppendUint32([]byte{0}, uint32(len(message))), message...)
	response, err := c.http.Post(c.URL+"/etcdserverpb."+method, "application/grpc", bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	prefix := make([]byte, 5)
	if _, err := io.ReadFull(response.Body, prefix); err != nil {
		return nil, fmt.Errorf("%s: %s", err, response.Header.Get("grpc-message"))
	}
	reply := make([]byte, binary.BigEndian.Uint32(prefix[1:]))
	_, err = io.ReadFull(response.Body, reply)
	return reply, err
}

func number(field byte, value uint64) []byte { return binary.AppendUvarint([]byte{field << 3}, value) }

func text(field byte, value string) []byte {
	return append(binary.AppendUvarint([]byte{field<<3 | 2}, uint64(len(value))), value...)
}
