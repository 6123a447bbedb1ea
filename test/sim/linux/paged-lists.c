/*
 * A server for lists, which keeps each item in a page of one file. The first page counts the items.
 * Usage: paged-lists MODE PORT FILE. A request is the line "LIST ITEM" or "LIST".
 *
 *   barrier     correct: it syncs the item, and then writes the counter with RWF_DSYNC
 *   root-only   broken: it takes RWF_DSYNC for a sync of the whole file
 *   no-barrier  broken: it syncs only after both writes, so the counter can reach the disk first
 */
#define _GNU_SOURCE
#include <assert.h>
#include <err.h>
#include <fcntl.h>
#include <libgen.h>
#include <netinet/in.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/uio.h>
#include <unistd.h>

enum { PAGE = 4096, ITEMS_MAX = 1 << 16 };
static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static char *mode, *items[ITEMS_MAX], page[PAGE];
static int file, count;

/* exit() would flush the buffer of an answer that another thread is just sending, and so acknowledge a second request. */
static void fail(const char *call) {
  warn("%s", call);
  _exit(1);
}

static void put(long index, const char *text, int flags) {
  struct iovec whole = {strncpy(page, text, PAGE - 1), PAGE};
  if (pwritev2(file, &whole, 1, index * PAGE, flags) != PAGE) fail("write");
}

static char *get(long index) {
  if (pread(file, memset(page, 0, PAGE), PAGE, index * PAGE) < 0) fail("read");
  return page;
}

static void must_sync(int fd) {
  if (fsync(fd) != 0) fail("sync");
}

static void commit(void) {
  char text[16];
  sprintf(text, "%d", count);
  if (!strcmp(mode, "barrier")) must_sync(file);
  if (strcmp(mode, "no-barrier")) put(0, text, RWF_DSYNC);
  else put(0, text, 0), must_sync(file);
}

static void *serve(void *socket) {
  FILE *requests = fdopen((long)socket, "r");
  char line[PAGE], *answer;
  while (fgets(line, PAGE, requests) && strchr(line, '\n')) {
    size_t length = strcspn(line, " \n"), answer_length;
    FILE *found = open_memstream(&answer, &answer_length);
    *strchr(line, '\n') = 0;
    pthread_mutex_lock(&lock);
    assert(count < ITEMS_MAX);
    if (line[length]) items[count++] = strdup(line), put(count, line, 0), commit();
    else
      for (char **item = items; item < items + count; item++)
        if (!strncmp(*item, line, length) && (*item)[length] == ' ') fputs(*item + length, found);
    pthread_mutex_unlock(&lock);
    fclose(found), dprintf((long)socket, "%s\n", answer), free(answer);
  }
  fclose(requests);
  return NULL;
}

int main(int word_count, char **words) {
  mode = words[1];
  if ((file = open(words[3], O_RDWR | O_CREAT, 0600)) < 0) err(1, "open");
  must_sync(open(dirname(words[3]), O_RDONLY));
  count = atoi(get(0));
  for (int index = 0; index < count; index++)
    if (!*(items[index] = strdup(get(index + 1)))) errx(1, "the counter names a page that is not on the disk");
  /* After a kill or a failed sync, the counter may be only in the cache. */
  commit();

  int listener = socket(AF_INET, SOCK_STREAM, 0);
  struct sockaddr_in address = {AF_INET, htons(atoi(words[2]))};
  signal(SIGPIPE, SIG_IGN);
  setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &(int){1}, sizeof(int));
  if (bind(listener, (struct sockaddr *)&address, sizeof address) || listen(listener, 128)) err(1, "listen");
  for (pthread_t thread;;) {
    long client = accept(listener, NULL, NULL);
    if (client >= 0) pthread_create(&thread, NULL, serve, (void *)client), pthread_detach(thread);
  }
}
