// Loops that wait for another thread, and computations that look like them. The argument names one.
#include <limits.h>
#include <poll.h>
#include <pthread.h>
#include <sched.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>
#ifdef __aarch64__
#define _mm_pause() asm volatile("yield")
#else
#include <x86intrin.h>
#endif

static atomic_int done, queues[4], next_ticket, served_ticket;
static atomic_long shared_rounds;
static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static pthread_spinlock_t spinlock;

static void lock_ticket(void) { for (int mine = next_ticket++; served_ticket != mine;); }

static void *finish(void *delay_us) {
  usleep((long)delay_us);
  pthread_mutex_lock(&mutex);
  pthread_spin_lock(&spinlock);
  lock_ticket();
  queues[2] = done = 1;
  served_ticket++;
  pthread_spin_unlock(&spinlock);
  pthread_mutex_unlock(&mutex);
  return 0;
}

static volatile unsigned beats, beating = 1;
static void *beat(void *unused) {
  while (beating) beats++;
  return 0;
}

/* Counts the checks that see progress. Every second one changes memory that the loop reads. */
static int watch_beats(void) {
  int alive = 0;
  pthread_create(&(pthread_t){0}, 0, beat, 0);
  sleep(5);
  for (int check = 0; check < 6; check++) {
    unsigned before = beats;
    beating += check % 2;
    usleep(25000);
    alive += beats > before;
  }
  return alive;
}

#define HIDE(value) asm volatile("" : "+r"(value))
#define UNDER(lock, unlock) ({ lock; int seen = done; unlock; seen; })
#define SHAPE(name, ...) if (!strcmp(words[1], #name)) { __VA_ARGS__; }

int main(int count, char **words) {
  pthread_t other;
  struct timespec now;
  unsigned long rounds = 0;
  pthread_spin_init(&spinlock, 0);
  pthread_create(&other, 0, finish, (void *)(1000 * atol(words[2])));

  SHAPE(counter, while (!done) rounds++)
  SHAPE(narrow, volatile unsigned down = 7; volatile short up = 0; while (!done) down -= 3, up++; rounds = down + up)
  SHAPE(atomic, while (!done) shared_rounds += 3; rounds = shared_rounds)
  SHAPE(mutex, while (!UNDER(pthread_mutex_lock(&mutex), pthread_mutex_unlock(&mutex))) rounds++)
  SHAPE(trylock, while (pthread_mutex_trylock(&mutex) || !UNDER(, pthread_mutex_unlock(&mutex))) rounds++)
  SHAPE(spinlock, while (!UNDER(pthread_spin_lock(&spinlock), pthread_spin_unlock(&spinlock))) rounds++)
  SHAPE(ticket, while (!UNDER(lock_ticket(), served_ticket++)) rounds++)
  SHAPE(backoff, for (int pauses = 1; !done; rounds++) { for (int i = 0; i < pauses; i++) _mm_pause(); if (pauses < 16) pauses *= 2; })
  SHAPE(threshold, long spins = 0; while (!done) if (++spins > 100) _mm_pause(); rounds = spins)
  SHAPE(checked, long spins = 0; while (!done) if (__builtin_add_overflow(spins, 1, &spins)) abort(); rounds = spins)
  SHAPE(copied, volatile long last; for (unsigned spins = 0; !done; spins++) last = spins; rounds = last)
  SHAPE(queues, while (!queues[rounds % 4]) rounds++)
  SHAPE(allocation, for (; !done; rounds++) { void *volatile block = malloc(40); free(block); })

  SHAPE(yield, for (; !done; rounds++) sched_yield())
  SHAPE(clock, for (; !done; rounds++) clock_gettime(CLOCK_MONOTONIC, &now))
  SHAPE(poll, for (; !done; rounds++) poll(0, 0, 0))
  SHAPE(lookup, for (; !done; rounds++) access("absent", F_OK))
  SHAPE(lookup_and_poll, for (; !done; rounds++) access("absent", F_OK), poll(0, 0, 0))

  SHAPE(missing, for (; rounds < 2000; rounds++) access("absent", F_OK))
  SHAPE(no_link, for (char target[9]; rounds < 2000; rounds++) readlink("/", target, 9))
  SHAPE(no_terminal, for (; rounds < 2000; rounds++) isatty(1))

  SHAPE(bounded, for (volatile long i = 0; i != 150000000; i++) rounds += 3)
  SHAPE(countdown, for (volatile int i = 150000000; i > 0; i--) rounds += 3)
  SHAPE(wrap, for (unsigned i = INT_MAX - 450000000; (int)++i > 1024; rounds++) HIDE(i))
  SHAPE(overflow, for (int i = INT_MAX - 450000000; !__builtin_add_overflow(i, 1, &i); rounds++) HIDE(i))
  SHAPE(stride, for (long i = LONG_MAX - (450000000L << 34); !__builtin_add_overflow(i, 1L << 34, &i); rounds++) HIDE(i))
  SHAPE(sum, for (long i = 1, sum; !__builtin_add_overflow(i, LONG_MAX - 450000000, &sum); i++, rounds++) HIDE(i))

  SHAPE(heartbeat, rounds = watch_beats())

  pthread_join(other, 0);
  printf("%lu\n", rounds);
}
