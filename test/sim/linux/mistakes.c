// Two threads use a heap block under a lock, while a third waits until the exit. The argument names a mistake.
#include <limits.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static int total;
#define MAKES(name) (strcmp(mistake, name) == 0)

static void *misbehave(void *mistake) {
  int *block = calloc(4, sizeof *block);
  block[3 + MAKES("heap-overflow")] = INT_MAX;
  block[3] += MAKES("int-overflow");
  if (!MAKES("race")) pthread_mutex_lock(&mutex);
  total++;
  if (!MAKES("race")) pthread_mutex_unlock(&mutex);
  if (!MAKES("leak")) free(block);
  usleep(1000);
  return 0;
}

static void *hold_block(void *unused) {
  void *volatile block = malloc(100);
  for (;;) pause();
}

int main(int count, char **words) {
  pthread_t threads[3];
  for (int i = 0; i < 3; i++) pthread_create(&threads[i], 0, i < 2 ? misbehave : hold_block, words[1]);
  for (int i = 0; i < 2; i++) pthread_join(threads[i], 0);
  printf("total %d\n", total);
}
