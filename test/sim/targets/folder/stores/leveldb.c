/* LevelDB with a sync for each write, and with checksums for each read. PARANOID=1 sets paranoid_checks. */
#include <leveldb/c.h>
#include "store.h"

static leveldb_t *db;
static leveldb_writebatch_t *batch;
static leveldb_writeoptions_t *writing;
static leveldb_readoptions_t *reading;
static char *error;

static void open_store(void) {
  leveldb_options_t *options = leveldb_options_create();
  leveldb_options_set_create_if_missing(options, 1);
  leveldb_options_set_paranoid_checks(options, setting("PARANOID", 0));
  db = leveldb_open(options, "db", &error);
  if (error) fail(error);
  batch = leveldb_writebatch_create();
  leveldb_writeoptions_set_sync(writing = leveldb_writeoptions_create(), 1);
  leveldb_readoptions_set_verify_checksums(reading = leveldb_readoptions_create(), 1);
}

static void begin(void) { leveldb_writebatch_clear(batch); }
static void close_store(void) { leveldb_close(db); }

static void put(int key, const void *value, size_t size) {
  leveldb_writebatch_put(batch, (char *)&key, sizeof key, value, size);
}

static void commit(void) {
  leveldb_write(db, writing, batch, &error);
  if (error) fail(error);
}

static size_t get(int key, void *value) {
  size_t size = 0;
  char *found = leveldb_get(db, reading, (char *)&key, sizeof key, &size, &error);
  if (error) fail(error);
  if (found) copy(value, found, size);
  leveldb_free(found);
  return size;
}
