/*
 * Makes a node the primary, and does the primary's work. With three nodes, any one backup completes a majority.
 */
#include "node.h"
#include <sys/random.h>

/* What a sender knows about its backup in one epoch. */
typedef struct {
  int64_t epoch, sent_round;
  Position last;
  bool has_answered, is_getting_image;
} Backup;

static bool leads_in(int64_t epoch) { return node.primary == node.id && node.epoch == epoch; }

static void append(Entry entry) {
  entry.position = (Position){node.epoch, node.last.number + 1};
  add_entry(entry);
  log_entries_after(node.last.number - 1);
  pthread_cond_broadcast(&node.has_work);
}

static Outcome call_unlocked(Link *link, Message *request, Message *reply) {
  unlock();
  Outcome outcome = call(link, request, reply);
  lock();
  return outcome;
}

/* Begins an epoch with the help of one peer, unless that peer still hears a primary. */
static void claim(Link *link) {
  int64_t heard_ms = node.heard_ms;
  Message request = {.head.kind = PROBE}, reply;
  bool is_welcome = call_unlocked(link, &request, &reply) == DONE && reply.head.kind == DONE;
  release(&reply.body);
  if (!is_welcome || node.heard_ms != heard_ms) return;
  int64_t epoch = 1 + (reply.head.epoch > node.epoch ? reply.head.epoch : node.epoch);
  while (epoch % NODES != node.id) epoch++;
  promise(epoch);
  request.head = (Header){.kind = CLAIM, .epoch = epoch, .position = node.last};
  if (call_unlocked(link, &request, &reply) == DONE && reply.head.kind == DONE && node.epoch == epoch) {
    if (remaining(&reply.body)) {
      take_image(&reply.body);
      write_checkpoint();
    }
    append((Entry){.key = "", .value = "", .expected = ""});
    node.primary = node.id;
    node.first_own = node.last.number;
    node.heard_ms = now_ms();
    fprintf(stderr, "leading in epoch %ld from entry %ld\n", epoch, node.first_own);
  }
  release(&reply.body);
}

void *run_elections(void *unused) {
  unsigned seed;
  must(getrandom(&seed, sizeof seed, 0) == sizeof seed, "get a seed");
  for (;; unlock()) {
    usleep(1000 * (HEARTBEAT_MS + rand_r(&seed) % (SUSPECT_MS - HEARTBEAT_MS)));
    lock();
    int64_t heard_ms = node.heard_ms;
    if (now_ms() - heard_ms < (node.primary == node.id ? 2 * CALL_MS : SUSPECT_MS)) continue;
    node.primary = NO_NODE;
    for (int step = 0, first = rand_r(&seed) % NODES; step < NODES && node.heard_ms == heard_ms; step++) {
      Link link = {.peer = (first + step) % NODES};
      if (link.peer != node.id) claim(&link);
      hang_up(&link);
    }
  }
}

static bool can_continue(Position position) {
  if (position.number < node.base.number || position.number > node.last.number) return false;
  /* Bug: the primary continues a log that ends with entries of a deposed primary. */
  return is_same(position, position_at(position.number)) || bug("position-without-epoch", true);
}

static void put_batch(Buffer *batch, int64_t after) {
  for (int count = 1; count <= BATCH_ENTRIES_MAX && after + count <= node.last.number; count++) {
    size_t size = batch->size;
    put_entry(batch, entry_at(after + count));
    /* Bug: the primary limits only the number of entries, so the backup refuses the batch again and again. */
    if (count > 1 && batch->size > BATCH_BYTES_MAX && !bug("batch-exceeds-limit", true)) {
      batch->size = size;
      return;
    }
  }
}

/* An empty batch is a heartbeat. Its reply tells where the backup is. */
static Message next_request(Backup *backup) {
  Message request = {.head = {.kind = APPEND, .epoch = node.epoch, .committed = node.applied, .position = node.last}};
  backup->sent_round = node.round;
  if (!backup->has_answered || backup->is_getting_image) return request;
  if (can_continue(backup->last)) {
    request.head.position = backup->last;
    put_batch(&request.body, backup->last.number);
  } else {
    request.head.kind = IMAGE;
    backup->is_getting_image = true;
    put_image(&request.body);
  }
  return request;
}

/* Sends one request. Returns whether the next one may follow at once. */
static bool exchange(Link *link, Backup *backup) {
  Backup before = *backup;
  Message request = next_request(backup), reply;
  backup->has_answered = call_unlocked(link, &request, &reply) == DONE;
  release(&reply.body);
  /* Bug: only a reply ends the transfer of an image, so after a broken connection the backup gets only heartbeats. */
  if (request.head.kind == IMAGE && !bug("image-flag-stays", !backup->has_answered)) backup->is_getting_image = false;
  if (!backup->has_answered) return false;
  promise(reply.head.epoch);
  if (!leads_in(backup->epoch)) return true;
  node.heard_ms = now_ms();
  backup->last = reply.head.position;
  /* Entries of earlier epochs are committed only together with one of this epoch. */
  if (backup->last.epoch == node.epoch) apply_through(backup->last.number);
  if (backup->sent_round > node.confirmed_round) {
    node.confirmed_round = backup->sent_round;
    pthread_cond_broadcast(&node.has_progress);
  }
  return reply.head.kind == DONE || !before.has_answered;
}

void *run_sender(void *peer) {
  Link link = {.peer = (intptr_t)peer};
  Backup backup = {0};
  for (lock();;) {
    while (node.primary != node.id) pthread_cond_wait(&node.has_work, &node.lock);
    if (backup.epoch != node.epoch) backup = (Backup){.epoch = node.epoch};
    if (!exchange(&link, &backup)) {
      unlock();
      usleep(1000 * HEARTBEAT_MS);
      lock();
    } else if (is_same(backup.last, node.last) && backup.sent_round == node.round) {
      wait_until(&node.has_work, node.heard_ms + HEARTBEAT_MS);
    }
  }
}

static Outcome commit(Entry entry, int64_t deadline_ms) {
  append(entry);
  Waiter waiter = {node.last, UNKNOWN, node.waiters};
  node.waiters = &waiter;
  while (waiter.outcome == UNKNOWN && wait_until(&node.has_progress, deadline_ms)) continue;
  Waiter **place = &node.waiters;
  while (*place != &waiter) place = &(*place)->next;
  *place = waiter.next;
  return waiter.outcome;
}

/* Whether a backup still follows this primary. */
static bool is_confirmed(int64_t deadline_ms) {
  int64_t epoch = node.epoch, round = ++node.round;
  pthread_cond_broadcast(&node.has_work);
  while (node.confirmed_round < round && wait_until(&node.has_progress, deadline_ms)) continue;
  /* Bug: a primary that has learned of no newer epoch takes the end of its wait for a confirmation. */
  return leads_in(epoch) && (node.confirmed_round >= round || bug("silence-confirms-read", true));
}

/* Answers WRITE or READ_POINT. A read must see all entries through `committed` of the reply. */
Header execute(Message *request) {
  int64_t began_ms = now_ms();
  Header reply = {.kind = REFUSED};
  lock();
  if (node.primary == node.id && now_ms() < began_ms + SUSPECT_MS) {
    reply.committed = node.applied > node.first_own ? node.applied : node.first_own;
    if (request->head.kind == WRITE) reply.kind = commit(take_entry(&request->body), began_ms + CALL_MS);
    else if (is_confirmed(began_ms + 2 * SUSPECT_MS)) reply.kind = DONE;
  }
  unlock();
  return reply;
}
