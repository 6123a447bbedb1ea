// Reads one letter at a time from the file argv[1], and acts on it. So two runs are equal until their files differ.
#define _GNU_SOURCE
#include <fcntl.h>
#include <fenv.h>
#include <pthread.h>
#include <semaphore.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/auxv.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

static unsigned long state = 1;
static char own[2], *wiped = own, *unforked = own, *counter = own + 1, *large;
static volatile int released;
static sem_t asked, answered;

static char *map(int flags, int descriptor) { return mmap(0, 4096, PROT_READ | PROT_WRITE, flags, descriptor, 0); }
static void handle(int signal) { state += signal; }

static void *answer(void *unused) {
  fesetround(FE_UPWARD);
  for (;; sem_post(&answered)) {
    sem_wait(&asked);
    dprintf(1, "rounding %d\n", fegetround());
  }
}

static void *release(void *unused) {
  usleep(1000);
  released = 1;
  return 0;
}

// The distance to the stack that Linux has given the real process, which is random.
static unsigned long free_bytes(void) {
  unsigned long size = 0;
  for (unsigned long bit = 1ul << 47; bit >= 4096; bit /= 2) {
    void *at = mmap((void *)(7ul << 44), size + bit, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_FIXED_NOREPLACE, -1, 0);
    if (at != MAP_FAILED) munmap(at, size += bit);
  }
  return size;
}

int main(int argc, char **argv) {
  int script = open(argv[1], O_RDONLY), file = -1;
  pthread_t thread;
  struct timespec now;
  sem_init(&asked, 0, 0);
  sem_init(&answered, 0, 0);
  for (char letter; read(script, &letter, 1) == 1; dprintf(1, "%c %lu %d %d\n", letter, state, *wiped + *unforked, *counter)) {
    switch (letter) {
    case 'a':
      *(wiped = map(MAP_PRIVATE | MAP_ANONYMOUS, -1)) = 1;
      *(unforked = map(MAP_PRIVATE | MAP_ANONYMOUS, -1)) = 2;
      madvise(wiped, 4096, MADV_WIPEONFORK);
      madvise(unforked, 4096, MADV_DONTFORK);
      break;
    case 'b': memset(large = large ?: malloc(16 << 20), ++state, 16 << 20); break;
    case 'c': clock_gettime(CLOCK_MONOTONIC, &now); state += now.tv_nsec; break;
    case 'd':
      ftruncate(file = open("/data/mapped", O_RDWR | O_CREAT, 0600), 4096);
      counter = map(MAP_SHARED, file);
      break;
    case 'e': state += write(1, (void *)8, 1); break;
    case 'f':
      if (fork() == 0) {
        read(script, &letter, 1);
        _exit(dprintf(1, "child %d %d %d\n", *wiped, msync(unforked, 4096, MS_ASYNC), *counter += letter));
      }
      wait(0);
      break;
    case 'g': signal(SIGUSR1, handle); raise(SIGUSR1); break;
#ifdef __x86_64__
    // As in Go, rbx has the number of the core at a call.
    case 'i': asm volatile("mov $1, %%eax; cpuid; mov $39, %%eax; syscall" ::: "rax", "rbx", "rcx", "rdx", "r11"); break;
#endif
    case 'l': pthread_create(&thread, 0, release, 0); while (!released); break;
    case 'm': state += *map(MAP_PRIVATE, open(argv[2], O_RDONLY)); break;
    case 'n': state += free_bytes(); break;
    case 'q': sem_post(&asked); sem_wait(&answered); break;
    case 'r': state += *(unsigned long *)getauxval(AT_RANDOM); break;
    case 's': counter = map(MAP_SHARED | MAP_ANONYMOUS, -1); break;
    case 't': pthread_create(&thread, 0, answer, 0); break;
    case 'u': pthread_create(&thread, 0, release, 0); pthread_join(thread, 0); break;
    case 'v':
      if (vfork() == 0) _exit(read(script, counter, 1));
      wait(0);
      break;
    case 'w': for (int round = 0; round < 3000000; round++) state = state * 6364136223846793005ul + (state >> 7); break;
    default: state += letter;
    }
  }
}
