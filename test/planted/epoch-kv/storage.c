/*
 * Keeps three files of records. "epoch" has the node's promise, "checkpoint" has an image in two records, and "log" has
 * the later entries. Each checkpoint begins a generation, and records of the log count only in their own generation.
 */
#include "node.h"
#include <fcntl.h>

typedef struct {
  uint64_t size, generation, checksum;
} RecordHeader;

static uint64_t generation;
static int log_fd, directory_fd;

/* FNV-1a, whose start also depends on the header. */
static uint64_t checksum_of(RecordHeader header, const char *bytes) {
  uint64_t hash = 0xcbf29ce484222325 ^ header.size ^ header.generation << 32;
  for (size_t at = 0; at < header.size; at++) hash = (hash ^ (uint8_t)bytes[at]) * 0x100000001b3;
  return hash;
}

/* Writes and syncs one record, and releases its content. */
static bool write_record(int fd, uint64_t of_generation, Buffer *content) {
  RecordHeader header = {.size = content->size, .generation = of_generation};
  header.checksum = checksum_of(header, content->bytes);
  Buffer record = {0};
  put(&record, &header, sizeof header);
  put(&record, content->bytes, content->size);
  for (ssize_t size; remaining(&record) && (size = write(fd, record.bytes + record.taken, remaining(&record))) > 0;) {
    record.taken += size;
  }
  bool is_durable = !remaining(&record) && fsync(fd) == 0;
  release(&record);
  release(content);
  return is_durable;
}

/* Adds the next record to `content`. Returns false at the end of the file, and at a torn record. */
static bool take_record(Buffer *file, uint64_t *of_generation, Buffer *content) {
  RecordHeader header;
  if (remaining(file) < sizeof header) return false;
  take(file, &header, sizeof header);
  const char *bytes = file->bytes + file->taken;
  if (header.size > remaining(file) || header.checksum != checksum_of(header, bytes)) return false;
  put(content, bytes, header.size);
  file->taken += header.size;
  *of_generation = header.generation;
  return true;
}

/* A missing file is empty. */
static Buffer read_file(const char *name) {
  Buffer file = {0};
  int fd = open(name, O_RDONLY);
  if (fd < 0 && errno == ENOENT) return file;
  must(fd >= 0, "open a file");
  for (ssize_t size; (size = read(fd, reserve(&file, 1 << 16), 1 << 16)) != 0; file.size += size) {
    must(size > 0, "read a file");
  }
  close(fd);
  return file;
}

/* Returns the content of all records of a file that was written atomically. */
static Buffer read_whole(const char *name, uint64_t *of_generation) {
  Buffer file = read_file(name), content = {0};
  while (remaining(&file)) {
    if (!take_record(&file, of_generation, &content)) die("a file is corrupt");
  }
  release(&file);
  return content;
}

/* Creates a file with its first record. It needs no lock. */
static int begin_file(const char *name, Buffer *content) {
  int fd = open(name, O_WRONLY | O_CREAT | O_TRUNC, 0600);
  must(fd >= 0 && write_record(fd, 0, content), "write a new file");
  return fd;
}

static void publish(int fd, const char *from, const char *to) {
  must(close(fd) == 0 && rename(from, to) == 0 && fsync(directory_fd) == 0, "replace a file");
}

/* From now on, the node ignores all earlier epochs. */
void promise(int64_t epoch) {
  if (epoch <= node.epoch) return;
  Buffer content = {0};
  put(&content, &epoch, sizeof epoch);
  publish(begin_file("epoch.tmp", &content), "epoch.tmp", "epoch");
  node.epoch = epoch;
  node.primary = NO_NODE;
  node.heard_ms = now_ms();
}

void log_entries_after(int64_t number) {
  if (number == node.last.number) return;
  Buffer content = {0};
  put_entries(&content, number, node.last.number);
  /* Bug: the node goes on after its disk has refused entries. */
  must(write_record(log_fd, generation, &content) || bug("unwritten-entries-count", true), "append to the log");
}

/* Adds the entries to a file that has the table, makes it the checkpoint, and empties the log. */
static void finish_checkpoint(int fd, const char *name, int64_t applied, int64_t last) {
  Buffer entries = {0};
  put_entries(&entries, applied, last);
  must(write_record(fd, ++generation, &entries), "write a checkpoint");
  publish(fd, name, "checkpoint");
  must(ftruncate(log_fd, 0) == 0 && fsync(log_fd) == 0, "empty the log");
  node.compact_at = applied + COMPACT_EVERY;
}

void write_checkpoint(void) {
  Buffer table = {0};
  put_table(&table);
  finish_checkpoint(begin_file("checkpoint.tmp", &table), "checkpoint.tmp", node.applied, node.last.number);
}

/* Writes the table without the lock, so that the node goes on meanwhile. */
static void compact(void) {
  uint64_t began_in = generation;
  int64_t applied = node.applied, last = node.last.number;
  Buffer table = {0};
  put_table(&table);
  unlock();
  int fd = begin_file("compaction.tmp", &table);
  lock();
  if (generation != began_in) {
    close(fd);
    return;
  }
  /* Bug: the entries that have arrived meanwhile are in neither file. */
  if (!bug("compaction-drops-new-entries", last < node.last.number)) last = node.last.number;
  finish_checkpoint(fd, "compaction.tmp", applied, last);
  drop_entries_through(applied - TRAILING_ENTRIES);
  fprintf(stderr, "compacted the log through entry %ld\n", applied);
}

void *run_compactions(void *unused) {
  for (lock();; compact()) {
    while (node.applied < node.compact_at) pthread_cond_wait(&node.must_compact, &node.lock);
  }
}

static bool is_in_log(const char *key) {
  for (int64_t number = node.last.number; number > node.base.number; number--) {
    if (strcmp(entry_at(number)->key, key) == 0) return true;
  }
  return false;
}

static void replay_log(void) {
  Buffer file = read_file("log"), content = {0};
  for (uint64_t written_in; take_record(&file, &written_in, &content);) {
    /* Bug: the start assumes that a new checkpoint and the emptying of the log are one step. */
    if (written_in != generation && !bug("old-log-replayed", true)) break;
    while (remaining(&content)) {
      Entry entry = take_entry(&content);
      bool deletes_row = strcmp(entry.value, MISSING) == 0 && strcmp(value_of(entry.key), MISSING) != 0;
      /* Bug: the replay drops a delete unless the log has the key, although the checkpoint has it. */
      if (bug("replay-drops-delete", deletes_row && !is_in_log(entry.key))) entry.key = "";
      add_entry(entry);
    }
  }
  release(&file);
  release(&content);
}

void load(void) {
  must((directory_fd = open(".", O_RDONLY)) >= 0, "open the directory");
  must((log_fd = open("log", O_WRONLY | O_CREAT | O_APPEND, 0600)) >= 0, "open the log");
  Buffer epoch = read_whole("epoch", &(uint64_t){0}), image = read_whole("checkpoint", &generation);
  if (epoch.size) take(&epoch, &node.epoch, sizeof node.epoch);
  if (image.size) take_image(&image);
  release(&epoch);
  release(&image);
  replay_log();
  /* This removes a torn tail, and stores again any entries whose sync has failed. */
  write_checkpoint();
  fprintf(stderr, "started in epoch %ld with the last entry %ld\n", node.epoch, node.last.number);
}
