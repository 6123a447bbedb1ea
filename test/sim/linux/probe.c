/*
 * A program that the tests run as a native guest. The topics up to `threads` print the same on Linux itself, in an empty
 * working directory. The later ones show what only the simulator does.
 */
#define _GNU_SOURCE
#include <arpa/inet.h>
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/file.h>
#include <sys/mman.h>
#include <sys/random.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/time.h>
#include <sys/timerfd.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#ifdef __aarch64__
#define TICKS() ({ unsigned long long ticks; asm volatile("mrs %0, cntvct_el0" : "=r"(ticks)); ticks; })
#else
#define TICKS() __builtin_ia32_rdtsc()
#endif

static void show(const char *what, long result) {
  if (result < 0) printf("%s: %s\n", what, strerrorname_np(errno));
  else printf("%s: %ld\n", what, result);
}
#define SHOW(call) show(#call, (long)(call))

static char bytes[64];
static char **words;

static int events_of(int fd) {
  struct pollfd asked = {fd, POLLIN | POLLOUT | POLLRDHUP, 0};
  return poll(&asked, 1, 0) < 0 ? -1 : asked.revents;
}

static void await_event(int fd, short events) {
  struct pollfd asked = {fd, events, 0};
  poll(&asked, 1, -1);
}

static int status_of(pid_t child, int flags) {
  int status;
  return waitpid(child, &status, flags) < 0 ? -1 : status;
}

static void files(void) {
  struct stat status;
  int fd = open("a", O_CREAT | O_RDWR, 0600), names = 0;
  SHOW(pwrite(fd, "abc", 3, 5));
  SHOW(read(fd, bytes, 64));
  SHOW(lseek(fd, -1, SEEK_SET));
  SHOW(open("a", O_CREAT | O_EXCL, 0600));
  SHOW(open("a/b", O_RDONLY));
  SHOW(mkdir("d", 0700) + link("a", "d/b") + symlink("d/../a", "l") + stat("l", &status) + status.st_nlink);
  SHOW(symlink("a/", "slash") ?: open("slash", O_RDONLY));
  SHOW(rmdir("d"));
  SHOW(rename("a", "d"));
  SHOW(open("l", O_RDONLY | O_NOFOLLOW));
  SHOW(unlink("a") + unlink("d/b") + pread(fd, bytes, 64, 6));
  SHOW(read(open("d", O_RDONLY), bytes, 1));
  for (DIR *listing = opendir("."); readdir(listing);) names++;
  SHOW(names);
}

static void locks(void) {
  struct flock range = {.l_type = F_WRLCK, .l_start = 10, .l_len = 5};
  int fd = open("a", O_CREAT | O_RDWR, 0600), ends[2];
  SHOW(flock(fd, LOCK_EX) + fcntl(fd, F_SETLK, &range) + pipe(ends));
  pid_t child = fork();
  if (child == 0) {
    int own = open("a", O_RDWR);
    SHOW(flock(own, LOCK_SH | LOCK_NB));
    SHOW(flock(fd, LOCK_EX | LOCK_NB));
    SHOW(fcntl(fd, F_SETLK, &range));
    write(ends[1], "", 1);
    SHOW(fcntl(fd, F_SETLKW, &range));
    exit(0);
  }
  read(ends[0], bytes, 1);
  close(open("a", O_RDONLY));
  SHOW(status_of(child, 0));
}

static void mappings(void) {
  int fd = open("a", O_CREAT | O_RDWR, 0600);
  ftruncate(fd, 8192);
  char *shared = mmap(0, 8192, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
  char *copy = mmap(0, 8192, PROT_READ | PROT_WRITE, MAP_PRIVATE, fd, 0);
  if (fork() == 0) _exit(shared[5000] = 7);
  SHOW(status_of(-1, 0));
  SHOW(pread(fd, bytes, 1, 5000) + bytes[0]);
  SHOW(pwrite(fd, "\3", 1, 9) + shared[9]);
  copy[9] = 1;
  SHOW(pread(fd, bytes, 1, 9) + bytes[0]);
  SHOW(ftruncate(fd, 4) + ftruncate(fd, 8192) + shared[9]);
  SHOW(mmap(0, 4096, PROT_WRITE, MAP_SHARED, open("a", O_RDONLY), 0));
}

static int bound(int type, struct sockaddr_in *address) {
  socklen_t length = sizeof *address;
  int fd = socket(AF_INET, type, 0);
  *address = (struct sockaddr_in){AF_INET, 0, {htonl(INADDR_LOOPBACK)}};
  bind(fd, (void *)address, length);
  getsockname(fd, (void *)address, &length);
  return fd;
}

static void sockets(void) {
  struct sockaddr_in address;
  int listener = bound(SOCK_STREAM, &address), near = socket(AF_INET, SOCK_STREAM, 0);
  SHOW(connect(socket(AF_INET, SOCK_STREAM, 0), (void *)&address, sizeof address));
  SHOW(listen(listener, 8) + connect(near, (void *)&address, sizeof address));
  int far = accept(listener, 0, 0);
  SHOW(recv(far, bytes, 64, MSG_DONTWAIT));
  SHOW(write(near, "abc", 3) + shutdown(near, SHUT_WR));
  SHOW(events_of(far));
  SHOW(recv(far, bytes, 2, MSG_PEEK));
  SHOW(recv(far, bytes, 64, MSG_WAITALL));
  SHOW(send(near, "", 1, MSG_NOSIGNAL));
  SHOW(connect(near = socket(AF_INET, SOCK_STREAM, 0), (void *)&address, sizeof address) + write(near, "abc", 3));
  await_event(far = accept(listener, 0, 0), POLLIN);
  close(far);
  await_event(near, POLLIN);
  SHOW(events_of(near));
  SHOW(read(near, bytes, 64));
  SHOW(read(near, bytes, 64));

  int receiver = bound(SOCK_DGRAM, &address), sender = socket(AF_INET, SOCK_DGRAM, 0);
  SHOW(connect(sender, (void *)&address, sizeof address) + write(sender, "abc", 3));
  SHOW(recv(receiver, bytes, 1, MSG_TRUNC));
  SHOW(close(receiver) + write(sender, "abc", 3));
  SHOW(read(sender, bytes, 64));

  socklen_t length = sizeof address;
  connect(sender, &(struct sockaddr){AF_UNSPEC}, sizeof(struct sockaddr));
  SHOW(getsockname(sender, (void *)&address, &length) ?: address.sin_addr.s_addr);

  struct sockaddr_un name = {AF_UNIX, "s"};
  SHOW(bind(listener = socket(AF_UNIX, SOCK_STREAM, 0), (void *)&name, sizeof name) + listen(listener, 8));
  SHOW(connect(near = socket(AF_UNIX, SOCK_STREAM, 0), (void *)&name, sizeof name) + write(near, "abc", 3));
  SHOW(close(near) + events_of(far = accept(listener, 0, 0)));
  SHOW(close(listener) + connect(socket(AF_UNIX, SOCK_STREAM, 0), (void *)&name, sizeof name));
  SHOW(bind(socket(AF_UNIX, SOCK_STREAM, 0), (void *)&name, sizeof name));
}

static void polling(void) {
  struct epoll_event event = {EPOLLIN | EPOLLET};
  int epoll = epoll_create1(0), timer = timerfd_create(CLOCK_MONOTONIC, 0), ends[2];
  SHOW(pipe(ends) + epoll_ctl(epoll, EPOLL_CTL_ADD, ends[0], &event) + write(ends[1], "ab", 2));
  SHOW(epoll_wait(epoll, &event, 1, 0));
  SHOW(epoll_wait(epoll, &event, 1, 0));
  SHOW(close(ends[1]) + epoll_wait(epoll, &event, 1, 0) + event.events);
  SHOW(epoll_ctl(epoll, EPOLL_CTL_ADD, ends[0], &event));
  SHOW(epoll_ctl(epoll, EPOLL_CTL_ADD, open(".", O_RDONLY), &event));
  SHOW(timerfd_settime(timer, 0, &(struct itimerspec){.it_value.tv_nsec = 1000000}, 0) + read(timer, bytes, 8) + bytes[0]);
}

static int handled[2];
static char *guarded;

static void note(int signal) { write(handled[1], &signal, 1); }

static void unguard(int signal, siginfo_t *info, void *context) {
  SHOW((char *)info->si_addr - guarded);
  mprotect(guarded, 4096, PROT_READ | PROT_WRITE);
}

static void signals(void) {
  struct itimerval soon = {.it_value.tv_usec = 1000}, often = {{0, 1000}, {0, 1000}};
  sigset_t none, one;
  pipe(handled);
  sigaction(SIGALRM, &(struct sigaction){.sa_handler = note, .sa_flags = SA_RESTART}, 0);
  SHOW(setitimer(ITIMER_REAL, &soon, 0) + read(handled[0], bytes, 1) + bytes[0]);
  setitimer(ITIMER_REAL, &often, 0);
  int slept = nanosleep(&(struct timespec){100}, 0);
  SHOW(slept + setitimer(ITIMER_REAL, &(struct itimerval){0}, 0));
  sigemptyset(&none), sigemptyset(&one), sigaddset(&one, SIGALRM);
  SHOW(sigprocmask(SIG_BLOCK, &one, 0) + raise(SIGALRM) + sigsuspend(&none));
  SHOW(raise(SIGALRM) + sigwaitinfo(&one, 0));
  sigaltstack(&(stack_t){.ss_sp = malloc(65536), .ss_size = 65536}, 0);
  sigaction(SIGSEGV, &(struct sigaction){.sa_sigaction = unguard, .sa_flags = SA_SIGINFO | SA_ONSTACK}, 0);
  guarded = mmap(0, 4096, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
  double half = slept / 2.0;
  ((volatile double *)guarded)[2] = half;
  SHOW(-100 * ((double *)guarded)[2]);
}

static void processes(void) {
  pid_t child = fork();
  if (child == 0) for (;;) pause();
  SHOW(kill(child, SIGSTOP) + status_of(child, WUNTRACED));
  SHOW(kill(child, SIGCONT) + status_of(child, WCONTINUED));
  SHOW(kill(child, SIGTERM) + status_of(child, 0));
  SHOW(status_of(-1, 0));
  int script = open("script", O_CREAT | O_WRONLY, 0700);
  dprintf(script, "#!/bin/sh\necho \"$0 $1\" | cat; exit 3\n");
  close(script);
  SHOW(system("./script word"));
  SHOW(execl("missing", "", NULL));
}

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static volatile long counter;

/* Without the lock, it loses an update if another thread runs at its call. */
static void *count(void *locks) {
  for (int round = 0; round < 100; round++) {
    if (locks) pthread_mutex_lock(&lock);
    long seen = counter;
    getppid();
    counter = seen + 1;
    if (locks) pthread_mutex_unlock(&lock);
  }
  return 0;
}

static void count_together(void *locks) {
  pthread_t all[3];
  for (int each = 0; each < 3; each++) pthread_create(all + each, 0, count, locks);
  for (int each = 0; each < 3; each++) pthread_join(all[each], 0);
  SHOW(counter);
}

static void *hold(void *mutex) { return (void *)(long)pthread_mutex_lock(mutex); }

/* The owner of a robust mutex ends: first a thread, and then a process for which another one waits. */
static void robust(void) {
  pthread_mutex_t *mutex = mmap(0, 4096, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
  pthread_mutexattr_t kind;
  pthread_t other;
  int ends[2];
  pthread_mutexattr_init(&kind);
  pthread_mutexattr_setpshared(&kind, PTHREAD_PROCESS_SHARED);
  pthread_mutexattr_setrobust(&kind, PTHREAD_MUTEX_ROBUST);
  SHOW(pthread_mutex_init(mutex, &kind) + pipe(ends));
  pthread_create(&other, 0, hold, mutex);
  pthread_join(other, 0);
  SHOW(pthread_mutex_lock(mutex));
  pthread_mutex_consistent(mutex);
  pthread_mutex_unlock(mutex);
  if (fork() == 0) hold(mutex), write(ends[1], "", 1), usleep(10000), raise(SIGKILL);
  read(ends[0], bytes, 1);
  SHOW(pthread_mutex_lock(mutex));
}

/* Two processes each wait for the other's byte. One of them gets EDEADLK. */
static void deadlock(void) {
  struct flock first = {.l_type = F_WRLCK, .l_len = 1}, second = {.l_type = F_WRLCK, .l_start = 1, .l_len = 1};
  int fd = open("a", O_CREAT | O_RDWR, 0600), ends[2];
  SHOW(fcntl(fd, F_SETLK, &first) + pipe(ends));
  pid_t child = fork();
  if (child == 0) fcntl(fd, F_SETLK, &second), write(ends[1], "", 1), exit(fcntl(fd, F_SETLKW, &first) < 0 ? errno : 0);
  read(ends[0], bytes, 1);
  int error = fcntl(fd, F_SETLKW, &second) < 0 ? errno : 0;
  close(fd);
  SHOW(error + (status_of(child, 0) >> 8));
}

/* A connection for which no descriptor is free stays in the queue. */
static void backlog(void) {
  struct sockaddr_in address = {AF_INET, 0, {htonl(INADDR_LOOPBACK)}};
  socklen_t length = sizeof address;
  int listener = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK, 0), client = socket(AF_INET, SOCK_STREAM, 0), spare = dup(0);
  SHOW(bind(listener, (void *)&address, length) + listen(listener, 1) + getsockname(listener, (void *)&address, &length));
  SHOW(connect(client, (void *)&address, length));
  await_event(listener, POLLIN);
  SHOW(setrlimit(RLIMIT_NOFILE, &(struct rlimit){spare + 1, spare + 1}));
  SHOW(accept(listener, 0, 0));
  close(spare);
  SHOW(accept(listener, 0, 0) == spare);
  SHOW(getsockopt(client, IPPROTO_TCP, TCP_INFO, bytes, &length) ?: bytes[0]);
  SHOW(getsockopt(listener, IPPROTO_TCP, TCP_INFO, bytes, &length) ?: bytes[0]);
}

static void threads(void) { count_together(&lock); }

static void depth(void) { SHOW((long)__builtin_frame_address(0) % 2048); }

static void chance(void) {
  struct timespec now;
  long random;
  count_together(0);
  getrandom(&random, sizeof random, 0);
  clock_gettime(CLOCK_REALTIME, &now);
  printf("%lx %p %p %d %ld %llu\n", random, &now, malloc(1 << 20), getpid(), now.tv_nsec, TICKS());
}

static void stores(void) {
  int fd = open("a", O_CREAT | O_RDWR, 0600);
  ftruncate(fd, 8192);
  char *shared = mmap(0, 8192, PROT_WRITE, MAP_SHARED, fd, 0);
  shared[0] = 1;
  shared[4096] = 2;
  SHOW(msync(shared + 4096, 1, MS_SYNC));
}

static void *raise_counter(void *unused) {
  sleep(1);
  counter = 1;
  return unused;
}

static void spin(void) {
  pthread_t other;
  pthread_create(&other, 0, raise_counter, 0);
  while (counter == 0);
  SHOW(counter);
}

static void idle(void) { alarm(2); for (;;); }
static void loop(void) { for (;;) counter = counter * 5 + 1; }
static void rare_calls(void) { for (;;) if (++counter % (1 << 20) == 0) getppid(); }
static void missing(void) { remap_file_pages(0, 0, 0, 0, 0); }

static void crash(void) {
  open("settings", O_RDONLY);
  *(volatile int *)16 = 0;
}

static void raise_again(int number) { signal(number, SIG_DFL), raise(number); }
static void handled_crash(void) { signal(SIGSEGV, raise_again), crash(); }

/* Takes a port, the path of a Unix socket, the path of a file, and the id of a process. */
static void escape(void) {
  struct sockaddr_in address = {AF_INET, htons(atoi(words[2])), {htonl(INADDR_LOOPBACK)}};
  struct sockaddr_un name = {AF_UNIX};
  const char *file = words[4];
  strcpy(name.sun_path, words[3]);
  show("tcp", connect(socket(AF_INET, SOCK_STREAM, 0), (void *)&address, sizeof address));
  show("unix", connect(socket(AF_UNIX, SOCK_STREAM, 0), (void *)&name, sizeof name));
  show("read", read(open(file, O_RDONLY), bytes, 64));
  show("write", open(file, O_WRONLY));
  show("write through a link", symlink(file, "link") ?: open("link", O_RDONLY | O_TRUNC));
  show("map", (long)mmap(0, 4096, PROT_WRITE, MAP_SHARED, open(file, O_RDONLY), 0));
  show("protect", mprotect(mmap(0, 4096, PROT_READ, MAP_SHARED, open(file, O_RDONLY), 0), 4096, PROT_WRITE));
  show("truncate", truncate(file, 0));
  show("chmod", chmod(file, 0));
  show("rename", rename(file, "moved"));
  show("unlink", unlink(file));
  show("kill", kill(atoi(words[5]), SIGKILL));
}

#define TOPIC(name) if (strcmp(words[1], #name) == 0) return name(), 0

int main(int count, char **given) {
  words = given;
  setvbuf(stdout, 0, _IOLBF, 0);
  TOPIC(files); TOPIC(locks); TOPIC(mappings); TOPIC(sockets); TOPIC(polling); TOPIC(signals); TOPIC(processes);
  TOPIC(threads); TOPIC(chance); TOPIC(stores); TOPIC(spin); TOPIC(loop); TOPIC(missing); TOPIC(crash); TOPIC(escape);
  TOPIC(rare_calls); TOPIC(robust); TOPIC(deadlock); TOPIC(backlog); TOPIC(depth); TOPIC(idle);
  TOPIC(handled_crash);
  return 2;
}
