// The server of store.mjs, in C and in C++.
#include <arpa/inet.h>
#include <assert.h>
#include <fcntl.h>
#include <limits.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>
#ifdef __cplusplus
#include <stdexcept>
#include <vector>
#endif

#define IS(word, name) (!strcmp(word, name))
static const char *place, *moment, *mistake;
static volatile int largest = INT_MAX, *missing;
static char *volatile block;

static void *misbehave(void *unused) {
#ifdef __cplusplus
  if (IS(mistake, "runtime")) largest = std::vector<int>().at(0);
  if (IS(mistake, "twin")) largest = std::vector<int>().at(0);
  if (IS(mistake, "raised")) throw std::runtime_error("the index is behind");
#endif
  if (IS(mistake, "runtime")) *missing = 1;
  if (IS(mistake, "twin")) *missing = 1;
  if (IS(mistake, "raised")) abort();
  if (IS(mistake, "assertion")) assert(missing);
  if (IS(mistake, "double-free")) free(block = (char *)malloc(8)), free(block);
  if (IS(mistake, "heap-overflow")) (block = (char *)malloc(8))[8] = 1;
  if (IS(mistake, "int-overflow")) largest = largest + 1;
  if (IS(mistake, "race")) largest = 1;
  for (int count = 0; IS(mistake, "leak") && count < 100; count++) block = (char *)malloc(8);
  if (IS(mistake, "none")) fputs("error: cannot reach the peer: Connection refused\n", stderr);
  return unused;
}

static void reach(const char *now) {
  pthread_t threads[2];
  if (!IS(moment, now)) return;
  moment = "past";
  if (IS(place, "main")) misbehave(0);
  if (IS(place, "child") && !fork()) misbehave(0), _exit(1);
  if (IS(place, "child")) wait(0);
  int count = IS(place, "thread") + IS(mistake, "race");
  for (int at = 0; at < count; at++) pthread_create(threads + at, 0, misbehave, 0);
  for (int at = 0; at < count; at++) pthread_join(threads[at], 0);
}

static void stop(int number) { reach("stop"), exit(0); }

static void serve(int connection, int file) {
  static char bytes[1 << 20];
  ssize_t length = recv(connection, bytes, sizeof bytes, MSG_WAITALL);
  if (length > 0 && (write(file, bytes, length) < length || fsync(file))) {
    perror("cannot write");
    reach("fault");
  } else dprintf(connection, "%.*s.", (int)pread(file, bytes, sizeof bytes, 0), bytes);
  close(connection);
}

int main(int count, char **words) {
  place = words[4], moment = words[5], mistake = words[6];
  puts("loaded the index"), fflush(stdout);
  if (!access(words[3], F_OK)) reach("start");
  int file = open(words[3], O_CREAT | O_RDWR | O_APPEND, 0600), listener = socket(AF_INET, SOCK_STREAM, 0), yes = 1;
  signal(SIGPIPE, SIG_IGN);
  signal(SIGTERM, stop);
  struct sockaddr_in address = {AF_INET, htons(atoi(words[2])), {inet_addr(words[1])}};
  setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &yes, sizeof yes);
  if (bind(listener, (struct sockaddr *)&address, sizeof address) || listen(listener, 64)) return perror("listen"), 1;
  for (;;) serve(accept(listener, 0, 0), file);
}
