/* Uses the working directory in the way that its first argument names. */
#include <assert.h>
#include <fcntl.h>
#include <semaphore.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/inotify.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <time.h>
#include <unistd.h>

#define IS(name) (strcmp(words[1], name) == 0)

int main(int count, char **words) {
  int file = open("file", O_RDWR), own = socket(AF_UNIX, SOCK_STREAM, 0);
  struct sockaddr_un address = {AF_UNIX, "socket"};
  char bytes[256] = "";
  if (IS("flock") || IS("fcntl")) {
    assert((IS("flock") ? flock(file, LOCK_EX) : lockf(file, F_LOCK, 0)) == 0);
    dprintf(1, "locked at %ld\n", time(NULL) % 60);
    sleep(atoi(words[2]));
  } else if (IS("serve")) {
    assert(bind(own, (void *)&address, sizeof address) == 0 && listen(own, 1) == 0);
    for (;;) dprintf(accept(own, NULL, NULL), "hello");
  } else if (IS("call")) {
    assert(connect(own, (void *)&address, sizeof address) == 0 && read(own, bytes, sizeof bytes) > 0);
    puts(bytes);
  } else if (IS("watch")) {
    int events = inotify_init();
    assert(inotify_add_watch(events, ".", IN_CREATE) > 0 && read(events, bytes, sizeof bytes) > 0);
    printf("created %s\n", bytes + sizeof(struct inotify_event));
  } else {
    sem_t *semaphore = mmap(NULL, sizeof(sem_t), PROT_READ | PROT_WRITE, MAP_SHARED, file, 0);
    assert((IS("post") ? sem_post(semaphore) : sem_init(semaphore, 1, 0) || sem_wait(semaphore)) == 0);
  }
}
