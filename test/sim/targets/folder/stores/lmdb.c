/* LMDB with its default flags. With WRITEMAP=1, it stores into its mapping. */
#include <lmdb.h>
#include "store.h"

static MDB_env *env;
static MDB_txn *txn;
static MDB_dbi dbi;

static void must(int code) {
  if (code != 0) fail(mdb_strerror(code));
}

static void open_store(void) {
  must(mdb_env_create(&env));
  must(mdb_env_set_mapsize(env, 256 << 20));
  must(mdb_env_open(env, ".", setting("WRITEMAP", 0) ? MDB_WRITEMAP : 0, 0644));
}

static void begin_with(unsigned flags) {
  must(mdb_txn_begin(env, 0, flags, &txn));
  must(mdb_dbi_open(txn, 0, MDB_INTEGERKEY, &dbi));
}

static void begin(void) { begin_with(0); }
static void commit(void) { must(mdb_txn_commit(txn)); }
static void close_store(void) { mdb_env_close(env); }

static void put(int key, const void *value, size_t size) {
  must(mdb_put(txn, dbi, &(MDB_val){sizeof key, &key}, &(MDB_val){size, (void *)value}, 0));
}

static size_t get(int key, void *value) {
  MDB_val found;
  begin_with(MDB_RDONLY);
  int code = mdb_get(txn, dbi, &(MDB_val){sizeof key, &key}, &found);
  if (code != MDB_NOTFOUND) must(code);
  size_t size = code == 0 ? copy(value, found.mv_data, found.mv_size) : 0;
  mdb_txn_abort(txn);
  return size;
}
