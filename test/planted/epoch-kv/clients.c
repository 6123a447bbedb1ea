/*
 * Answers the lines "get KEY", "set KEY VALUE [EXPECTED]", "leads" and "compact". Each node reads from its own table.
 */
#include "node.h"

static const char *const answers[] = {
    [REFUSED] = "not-done",
    [DONE] = "ok true",
    [MISMATCH] = "ok false",
    [UNKNOWN] = "unknown",
};

static void say(Buffer *answer, const char *text) { put(answer, text, strlen(text)); }

static int known_primary(void) {
  lock();
  int primary = node.primary;
  unlock();
  return primary;
}

static Header ask_primary(Link *link, Message *request) {
  int primary = known_primary();
  if (primary == NO_NODE) return (Header){.kind = REFUSED};
  if (primary == node.id) return execute(request);
  if (link->peer != primary) hang_up(link);
  link->peer = primary;
  Message reply;
  Outcome outcome = call(link, request, &reply);
  release(&reply.body);
  return outcome == DONE ? reply.head : (Header){.kind = outcome};
}

static void get(Link *link, const char *key, Buffer *answer) {
  int64_t deadline_ms = now_ms() + CALL_MS;
  Header point = ask_primary(link, &(Message){.head.kind = READ_POINT});
  lock();
  /* Bug: after a start, a node without a primary answers from its checkpoint, although its log has later entries. */
  bool is_loading = node.primary == NO_NODE && node.applied == node.base.number && node.last.number > node.applied + 1;
  bool may_read = point.kind == DONE || bug("read-from-checkpoint", is_loading);
  while (may_read && node.applied < point.committed) may_read = wait_until(&node.has_progress, deadline_ms);
  say(answer, may_read ? "ok " : answers[REFUSED]);
  if (may_read) say(answer, value_of(key));
  unlock();
}

static Outcome set(Link *link, Entry entry) {
  Message request = {.head.kind = WRITE};
  put_entry(&request.body, &entry);
  Outcome outcome = ask_primary(link, &request).kind;
  release(&request.body);
  return outcome;
}

static void handle_line(Link *link, char *line, Buffer *answer) {
  char *verb = strsep(&line, " "), *key = strsep(&line, " "), *value = strsep(&line, " ");
  if (strcmp(verb, "get") == 0 && key) {
    get(link, key, answer);
  } else if (strcmp(verb, "set") == 0 && value) {
    say(answer, answers[set(link, (Entry){.key = key, .value = value, .expected = line ? line : ""})]);
  } else if (strcmp(verb, "leads") == 0) {
    say(answer, known_primary() == node.id ? "ok true" : "ok false");
  } else if (strcmp(verb, "compact") == 0) {
    lock();
    node.compact_at = 0;
    pthread_cond_signal(&node.must_compact);
    unlock();
    say(answer, answers[DONE]);
  } else {
    say(answer, answers[REFUSED]);
  }
}

void *serve_client(void *socket) {
  int fd = (intptr_t)socket;
  Link link = {0};
  Buffer line = {0}, answer = {0};
  while (receive_more(fd, &line, -1)) {
    if (line.bytes[line.size - 1] != '\n') continue;
    line.bytes[line.size - 1] = '\0';
    handle_line(&link, line.bytes, &answer);
    say(&answer, "\n");
    if (!send_all(fd, &answer)) break;
    line.size = answer.size = 0;
  }
  release(&line);
  release(&answer);
  hang_up(&link);
  close(fd);
  return NULL;
}
