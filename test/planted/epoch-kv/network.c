/*
 * Sends requests and replies over TCP. A connection carries one request at a time, and has a thread at each end.
 */
#include "node.h"
#include <netinet/tcp.h>
#include <poll.h>

static void enable(int fd, int level, int option) { setsockopt(fd, level, option, &(int){1}, sizeof(int)); }

static bool is_ready(int fd, short events, int timeout_ms) {
  return poll(&(struct pollfd){.fd = fd, .events = events}, 1, timeout_ms) == 1;
}

void serve(struct sockaddr_in address, void *(*handle)(void *)) {
  int listener = socket(AF_INET, SOCK_STREAM, 0);
  enable(listener, SOL_SOCKET, SO_REUSEADDR);
  enable(listener, IPPROTO_TCP, TCP_NODELAY);
  must(bind(listener, (struct sockaddr *)&address, sizeof address) == 0 && listen(listener, 128) == 0, "listen");
  for (;;) {
    int fd = accept4(listener, NULL, NULL, SOCK_NONBLOCK);
    must(fd >= 0 || errno == ECONNABORTED || errno == EINTR, "accept");
    if (fd >= 0) spawn(handle, fd);
  }
}

bool send_all(int fd, const Buffer *buffer) {
  for (size_t sent = 0; sent < buffer->size;) {
    ssize_t size = send(fd, buffer->bytes + sent, buffer->size - sent, MSG_NOSIGNAL);
    if (size >= 0) sent += size;
    else if (errno != EAGAIN || !is_ready(fd, POLLOUT, CALL_MS)) return false;
  }
  return true;
}

bool receive_more(int fd, Buffer *buffer, int timeout_ms) {
  if (!is_ready(fd, POLLIN, timeout_ms)) return false;
  size_t room = 4096 + 4 * buffer->size;
  ssize_t size = recv(fd, reserve(buffer, room), room, 0);
  if (size > 0) buffer->size += size;
  return size > 0;
}

/* Releases the body. */
bool send_message(int fd, Message *message) {
  Buffer frame = {0};
  message->head.body_size = message->body.size;
  put(&frame, &message->head, sizeof message->head);
  put(&frame, message->body.bytes, message->body.size);
  bool is_sent = send_all(fd, &frame);
  release(&frame);
  release(&message->body);
  return is_sent;
}

/* The caller releases the body, also after a failure. The time limit applies to each silence. */
bool receive_message(int fd, Message *message, int timeout_ms) {
  Buffer *body = &message->body;
  while (body->size < sizeof message->head) {
    if (!receive_more(fd, body, timeout_ms)) return false;
  }
  take(body, &message->head, sizeof message->head);
  while (remaining(body) < (size_t)message->head.body_size) {
    if (!receive_more(fd, body, timeout_ms)) return false;
  }
  return true;
}

static bool dial(Link *link) {
  link->fd = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK, 0);
  must(link->fd > 0, "open a socket");
  enable(link->fd, IPPROTO_TCP, TCP_NODELAY);
  if (connect(link->fd, (struct sockaddr *)&node.addresses[link->peer], sizeof *node.addresses) == 0) return true;
  if (errno != EINPROGRESS || !is_ready(link->fd, POLLOUT, SUSPECT_MS)) return false;
  int error;
  return getsockopt(link->fd, SOL_SOCKET, SO_ERROR, &error, &(socklen_t){sizeof error}) == 0 && error == 0;
}

/* Returns DONE with a reply, whose body the caller releases, and REFUSED if nothing was sent. Releases the request. */
Outcome call(Link *link, Message *request, Message *reply) {
  int64_t began_ms = now_ms();
  if (began_ms - link->used_ms > IDLE_MS / 2) hang_up(link);
  link->used_ms = began_ms;
  *reply = (Message){0};
  bool is_connected = link->fd || dial(link);
  int timeout_ms = request->head.kind == PROBE ? SUSPECT_MS : CALL_MS;
  if (is_connected && send_message(link->fd, request) && receive_message(link->fd, reply, timeout_ms)) return DONE;
  release(&request->body);
  release(&reply->body);
  hang_up(link);
  return is_connected ? UNKNOWN : REFUSED;
}

void hang_up(Link *link) {
  if (link->fd) close(link->fd);
  link->fd = 0;
}
