// A store with a thread for each client and a file for each key. Arguments: its habit, directory, host and port.
// A request is a line with a key, and for a write also with a value. The answer to both is the stored value.
#define _GNU_SOURCE
#include <arpa/inet.h>
#include <fcntl.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

static const char *habit;
static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static int journal;
static char record[3001];
static int has(const char *name) { return strcmp(habit, name) == 0; }

static void *poll_closed_pipe(void *unused) {
  int ends[2];
  char byte;
  time_t began = time(0);
  pipe(ends);
  close(ends[1]);
  while (!has("polls-briefly") || time(0) < began + 6) {
    poll(&(struct pollfd){ends[0], POLLIN}, 1, -1);
    read(ends[0], &byte, 1);
  }
  return unused;
}

static void *redial(void *unused) {
  for (struct sockaddr_in closed = {AF_INET, htons(9), {htonl(INADDR_LOOPBACK)}};; usleep(20000)) {
    int peer = socket(AF_INET, SOCK_STREAM, 0);
    connect(peer, (void *)&closed, sizeof closed);
    close(peer);
  }
}

// It makes up for the ticks that it has missed, as the timers of a JVM do.
static void *tick(void *unused) {
  for (time_t due = time(0);; due++) {
    for (int work = 0; work < 400; work++) getppid();
    if (time(0) <= due) sleep(1);
  }
}

static void save(const char *key, const char *value) {
  static time_t newest;
  static int pooled;
  if (has("trusts-clock") && time(0) < newest) return;
  newest = time(0);
  if (has("tears-log")) write(journal, record, sizeof record);
  int is_new = access(key, F_OK) != 0, file = open(key, O_CREAT | O_WRONLY, 0600);
  // A failed write gets no answer.
  if (write(file, value, strlen(value) + 1) < 0) pthread_mutex_unlock(&mutex), pthread_exit(0);
  if (has("keeps-segments") && is_new) open(key, O_RDONLY);
  else if (!has("leaks-files")) close(file);
  if (has("has-pool") && pooled++ < 40) open("started", O_RDONLY);
}

static void *serve(void *argument) {
  int client = (long)argument;
  FILE *lines = fdopen(client, "r");
  for (char line[2048]; fgets(line, sizeof line, lines) && strchr(line, '\n');) {
    char key[64], value[2048] = "";
    pthread_mutex_lock(&mutex);
    if (sscanf(line, "%s %s", key, value) == 2) save(key, value);
    else {
      int file = open(key, O_RDONLY);
      if (file >= 0) read(file, value, sizeof value), close(file);
    }
    pthread_mutex_unlock(&mutex);
    write(client, value, strlen(value));
    write(client, "\n", 1);
  }
  if (has("closes-late")) sleep(120);
  if (!has("leaks-sockets")) fclose(lines);
  return 0;
}

int main(int count, char **words) {
  pthread_t thread;
  habit = words[1];
  chdir(words[2]);
  if (!has("takes-sigpipe")) signal(SIGPIPE, SIG_IGN);
  if (has("tears-log")) {
    journal = open("journal", O_CREAT | O_WRONLY | O_APPEND, 0600);
    if (lseek(journal, 0, SEEK_END) % sizeof record) fputs("the journal is torn\n", stderr), abort();
  }
  int is_restart = open("started", O_CREAT | O_EXCL, 0600) < 0;
  if (has("always-polls") || (is_restart && (has("polls") || has("polls-briefly"))))
    pthread_create(&thread, 0, poll_closed_pipe, 0);
  if (is_restart && has("redials")) pthread_create(&thread, 0, redial, 0);
  if (has("closes-late")) pthread_create(&thread, 0, tick, 0);
  struct sockaddr_in address = {AF_INET, htons(atoi(words[4])), {inet_addr(words[3])}};
  int listener = socket(AF_INET, SOCK_STREAM, 0);
  setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &(int){1}, sizeof(int));
  if (bind(listener, (void *)&address, sizeof address) || listen(listener, 128)) return 1;
  for (;;)
    if (!pthread_create(&thread, 0, serve, (void *)(long)accept(listener, 0, 0))) pthread_detach(thread);
}
