/*
 * Answers the requests of other nodes.
 */
#include "node.h"

static bool is_too_large(Buffer batch) {
  if (remaining(&batch) <= BATCH_BYTES_MAX) return false;
  take_entry(&batch);
  return remaining(&batch) > 0;
}

static Outcome handle_append(Message *request) {
  if (!is_same(request->head.position, node.last) || is_too_large(request->body)) return REFUSED;
  while (remaining(&request->body)) add_entry(take_entry(&request->body));
  log_entries_after(request->head.position.number);
  apply_through(request->head.committed < node.last.number ? request->head.committed : node.last.number);
  return DONE;
}

static Outcome handle_image(Message *request) {
  /* A delayed image must not remove entries that the node has acknowledged since. */
  if (!is_before(node.last, request->head.position)) return REFUSED;
  take_image(&request->body);
  write_checkpoint();
  pthread_cond_broadcast(&node.has_progress);
  fprintf(stderr, "installed an image through entry %ld\n", node.last.number);
  return DONE;
}

static Outcome handle(Message *request, Buffer *reply_body) {
  Header head = request->head;
  if (head.kind == PROBE) return node.primary != node.id && now_ms() - node.heard_ms >= SUSPECT_MS ? DONE : REFUSED;
  if (head.epoch < node.epoch) return REFUSED;
  promise(head.epoch);
  if (head.kind == CLAIM) {
    if (is_before(head.position, node.last)) put_image(reply_body);
    return DONE;
  }
  node.primary = head.epoch % NODES;
  Outcome outcome = head.kind == APPEND ? handle_append(request) : handle_image(request);
  node.heard_ms = now_ms();
  return outcome;
}

static Message reply_to(Message *request) {
  if (request->head.kind == WRITE || request->head.kind == READ_POINT) return (Message){.head = execute(request)};
  Message reply = {0};
  lock();
  reply.head.kind = handle(request, &reply.body);
  reply.head.epoch = node.epoch;
  reply.head.position = node.last;
  /* Bug: the refusal of an outdated claim returns without releasing the lock. */
  if (!bug("refused-claim-keeps-lock", request->head.kind == CLAIM && reply.head.kind == REFUSED)) unlock();
  return reply;
}

void *serve_peer(void *socket) {
  int fd = (intptr_t)socket;
  Message request = {0};
  for (; receive_message(fd, &request, IDLE_MS); release(&request.body)) {
    Message reply = reply_to(&request);
    if (!send_message(fd, &reply)) break;
  }
  release(&request.body);
  close(fd);
  return NULL;
}
