package main

import (
	"bytes"
	"errors"
	"strings"

	"github.com/cockroachdb/pebble/v2"
	"github.com/dgraph-io/badger/v4"
	boltV1 "github.com/hashicorp/raft-boltdb"
	boltV2 "github.com/hashicorp/raft-boltdb/v2"
)

var engines = map[string]func(directory string, syncs bool) engine{
	"raft-boltdb": func(directory string, syncs bool) engine {
		store := must(boltV1.New(boltV1.Options{Path: directory + "/db", NoSync: !syncs}))
		return engine{orNothing(store.Get, boltV1.ErrKeyNotFound), store.Set}
	},
	"raft-boltdb-v2": func(directory string, syncs bool) engine {
		store := must(boltV2.New(boltV2.Options{Path: directory + "/db", NoSync: !syncs}))
		return engine{orNothing(store.Get, boltV2.ErrKeyNotFound), store.Set}
	},
	"pebble": func(directory string, syncs bool) engine {
		db := must(pebble.Open(directory, nil))
		get := func(key []byte) ([]byte, error) {
			value, closer, err := db.Get(key)
			if err != nil {
				return nil, err
			}
			return bytes.Clone(value), closer.Close()
		}
		put := func(key, value []byte) error { return db.Set(key, value, &pebble.WriteOptions{Sync: syncs}) }
		return engine{orNothing(get, pebble.ErrNotFound), put}
	},
	"badger": func(directory string, syncs bool) engine {
		// Each crash may leave a further memtable and value log. With the default sizes, a few exceed the memory of a guest.
		options := badger.DefaultOptions(directory).WithMemTableSize(8 << 20).WithValueLogFileSize(8 << 20)
		db, err := badger.Open(options.WithSyncWrites(syncs))
		// A crash can leave an empty memtable or value log. Open then fails, but gives that file its size:
		// https://github.com/dgraph-io/badger/issues/2207
		for err != nil && strings.HasSuffix(err.Error(), "Create a new file") {
			db, err = badger.Open(options.WithSyncWrites(syncs))
		}
		db = must(db, err)
		get := func(key []byte) ([]byte, error) {
			txn := db.NewTransaction(false)
			defer txn.Discard()
			item, err := txn.Get(key)
			if err != nil {
				return nil, err
			}
			return item.ValueCopy(nil)
		}
		put := func(key, value []byte) error {
			return db.Update(func(txn *badger.Txn) error { return txn.Set(key, value) })
		}
		return engine{orNothing(get, badger.ErrKeyNotFound), put}
	},
}

func orNothing(get func([]byte) ([]byte, error), absent error) func([]byte) []byte {
	return func(key []byte) []byte {
		value, err := get(key)
		if errors.Is(err, absent) {
			return nil
		}
		return must(value, err)
	}
}
