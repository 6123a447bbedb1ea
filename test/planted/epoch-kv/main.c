/*
 * Starts the threads of a node. BUG is "none", or one of the mistakes that the calls of `bug` mark.
 *
 *     epoch-kv BUG ID DIRECTORY CLIENT_PORT HOST PORT HOST PORT HOST PORT
 */
#include "node.h"
#include <arpa/inet.h>
#include <time.h>

Node node = {
    .lock = PTHREAD_MUTEX_INITIALIZER,
    .has_work = PTHREAD_COND_INITIALIZER,
    .has_progress = PTHREAD_COND_INITIALIZER,
    .must_compact = PTHREAD_COND_INITIALIZER,
    .primary = NO_NODE,
};

static const char *active_bug;

/* Whether the node makes that mistake now. It logs the first occasion even if the bug is off. The caller holds the lock. */
bool bug(const char *name, bool is_occasion) {
  static const char *met[32];
  if (!is_occasion) return false;
  const char **slot = met;
  while (*slot && strcmp(*slot, name) != 0) slot++;
  if (!*slot) fprintf(stderr, "occasion %s\n", name);
  *slot = name;
  return strcmp(name, active_bug) == 0;
}

/* Ends the process after a failed system call. The node cannot know what its disk holds then. */
void must(bool has_worked, const char *action) {
  if (has_worked) return;
  fprintf(stderr, "fatal: cannot %s: %s\n", action, strerror(errno));
  _exit(1);
}

void die(const char *reason) {
  fprintf(stderr, "fatal: %s\n", reason);
  _exit(1);
}

int64_t now_ms(void) {
  struct timespec now;
  clock_gettime(CLOCK_MONOTONIC, &now);
  return now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

void spawn(void *(*run)(void *), intptr_t argument) {
  pthread_t thread;
  errno = pthread_create(&thread, NULL, run, (void *)argument);
  must(errno == 0, "start a thread");
  pthread_detach(thread);
}

void lock(void) { pthread_mutex_lock(&node.lock); }
void unlock(void) { pthread_mutex_unlock(&node.lock); }

/* Returns false at the deadline. */
bool wait_until(pthread_cond_t *condition, int64_t deadline_ms) {
  struct timespec deadline = {deadline_ms / 1000, deadline_ms % 1000 * 1000000};
  return pthread_cond_clockwait(condition, &node.lock, CLOCK_MONOTONIC, &deadline) == 0;
}

static void *accept_peers(void *unused) { serve(node.addresses[node.id], serve_peer); }

int main(int count, char **words) {
  if (count != 5 + 2 * NODES) die("give BUG ID DIRECTORY CLIENT_PORT, and HOST PORT for each of three nodes");
  active_bug = words[1];
  node.id = atoi(words[2]) - 1;
  must(chdir(words[3]) == 0, "enter the directory");
  for (int id = 0; id < NODES; id++) {
    node.addresses[id].sin_family = AF_INET;
    node.addresses[id].sin_addr.s_addr = inet_addr(words[5 + 2 * id]);
    node.addresses[id].sin_port = htons(atoi(words[6 + 2 * id]));
  }
  load();
  node.heard_ms = now_ms();
  spawn(accept_peers, 0);
  spawn(run_elections, 0);
  spawn(run_compactions, 0);
  for (int step = 1; step < NODES; step++) spawn(run_sender, (node.id + step) % NODES);
  struct sockaddr_in address = node.addresses[node.id];
  address.sin_port = htons(atoi(words[4]));
  serve(address, serve_client);
}
