/*
 * epoch-kv is a key-value service with one primary and two backups. It is a test subject for Faultline, and trusts its
 * clients and its peers.
 *
 * Each epoch belongs to one node. That node becomes the primary when one other node has promised to ignore all earlier
 * epochs. It first takes that node's state if it is newer, as in a view change of Viewstamped Replication. A backup never
 * truncates its log: if it has diverged or is far behind, it gets an image of the primary's whole state.
 */
#pragma once
#define _GNU_SOURCE
#include <errno.h>
#include <netinet/in.h>
#include <pthread.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum {
  NODES = 3,
  NO_NODE = -1,
  HEARTBEAT_MS = 150,
  SUSPECT_MS = 500, /* A backup waits for one to two times this duration. */
  CALL_MS = 1500,
  IDLE_MS = 10000,
  BATCH_ENTRIES_MAX = 16,
  BATCH_BYTES_MAX = 128 << 10, /* A single entry may be larger. */
  COMPACT_EVERY = 24,
  TRAILING_ENTRIES = 6,
};

/* The value of a missing key. An entry with this value is a delete. */
#define MISSING "-"

/* Bytes that are written at the end, and read from `taken` on. */
typedef struct {
  char *bytes;
  size_t size, capacity, taken;
} Buffer;

/* Two logs with the same position are equal up to there. */
typedef struct {
  int64_t epoch, number;
} Position;

/* An empty key makes it a no-op, and an empty `expected` makes it unconditional. */
typedef struct {
  Position position;
  char *key, *value, *expected;
} Entry;

typedef enum { PROBE, CLAIM, APPEND, IMAGE, WRITE, READ_POINT } Request;
typedef enum { REFUSED, DONE, MISMATCH, UNKNOWN } Outcome;

typedef struct {
  int64_t kind; /* A Request, or the Outcome of one. */
  int64_t epoch, committed;
  Position position; /* The sender's last entry, or the one before a batch. */
  int64_t body_size;
} Header;

typedef struct {
  Header head;
  Buffer body;
} Message;

/* Carries the requests of one thread to one peer. `fd` is 0 without a connection. */
typedef struct {
  int peer, fd;
  int64_t used_ms;
} Link;

/* A write that waits for its entry. */
typedef struct Waiter {
  Position position;
  Outcome outcome;
  struct Waiter *next;
} Waiter;

typedef struct {
  int id; /* From 0. */
  struct sockaddr_in addresses[NODES];

  /* The lock guards all further fields, the table and the files. The whole log is durable whenever it is free. */
  pthread_mutex_t lock;
  pthread_cond_t has_work, has_progress, must_compact;
  int64_t epoch;
  int primary;
  int64_t heard_ms; /* The last message of the primary or, at the primary, of a backup. */
  Position base, last;
  Entry *entries;  /* Those after `base`. */
  int64_t applied; /* A node applies an entry as soon as it knows that it is committed. */
  int64_t compact_at;
  int64_t first_own;              /* The no-op with which this primary has begun. */
  int64_t round, confirmed_round; /* Each read begins a round of heartbeats. */
  Waiter *waiters;
} Node;

extern Node node;

/* main.c */
bool bug(const char *name, bool is_occasion);
void must(bool has_worked, const char *action);
_Noreturn void die(const char *reason);
int64_t now_ms(void);
void spawn(void *(*run)(void *), intptr_t argument);
void lock(void);
void unlock(void);
bool wait_until(pthread_cond_t *condition, int64_t deadline_ms);

/* buffer.c */
char *reserve(Buffer *buffer, size_t size);
void put(Buffer *buffer, const void *bytes, size_t size);
void put_text(Buffer *buffer, const char *text);
void put_entry(Buffer *buffer, const Entry *entry);
size_t remaining(const Buffer *buffer);
void take(Buffer *buffer, void *bytes, size_t size);
char *take_text(Buffer *buffer);
Entry take_entry(Buffer *buffer);
void release(Buffer *buffer);

/* network.c */
_Noreturn void serve(struct sockaddr_in address, void *(*handle)(void *));
bool send_all(int fd, const Buffer *buffer);
bool receive_more(int fd, Buffer *buffer, int timeout_ms);
bool send_message(int fd, Message *message);
bool receive_message(int fd, Message *message, int timeout_ms);
Outcome call(Link *link, Message *request, Message *reply);
void hang_up(Link *link);

/* state.c: the caller holds the lock. */
bool is_before(Position a, Position b);
bool is_same(Position a, Position b);
Entry *entry_at(int64_t number);
Position position_at(int64_t number);
void add_entry(Entry entry);
void drop_entries_through(int64_t number);
void apply_through(int64_t number);
const char *value_of(const char *key);
void put_table(Buffer *image);
void put_entries(Buffer *buffer, int64_t after, int64_t through);
void put_image(Buffer *image);
void take_image(Buffer *image);

/* storage.c: the caller holds the lock, except for the thread. */
void promise(int64_t epoch);
void log_entries_after(int64_t number);
void write_checkpoint(void);
void load(void);
void *run_compactions(void *unused);

/* primary.c */
void *run_elections(void *unused);
void *run_sender(void *peer);
Header execute(Message *request);

/* backup.c and clients.c */
void *serve_peer(void *socket);
void *serve_client(void *socket);
