/*
 * The rarer system calls. The topics up to `system_files` print the same on Linux, for an ordinary user in an empty working
 * directory, and leave nothing behind. The later ones need the faults of the simulator.
 */
#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <pthread.h>
#include <pty.h>
#include <semaphore.h>
#include <setjmp.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/file.h>
#include <sys/inotify.h>
#include <sys/mman.h>
#include <sys/msg.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/sem.h>
#include <sys/sendfile.h>
#include <sys/shm.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/timerfd.h>
#include <sys/timex.h>
#include <sys/wait.h>
#include <sys/xattr.h>
#include <unistd.h>
#include <utime.h>

static void show(const char *what, long result) {
  if (result < 0) printf("%s: %s\n", what, strerrorname_np(errno));
  else printf("%s: %ld\n", what, result);
}
#define SHOW(call) show(#call, (long)(call))

static char bytes[4096] __attribute__((aligned(8)));
static char **words;
static volatile int caught;
static void on_signal(int number) { caught = number; }

static sigset_t blocked(int number) {
  sigset_t set;
  sigemptyset(&set);
  sigaddset(&set, number);
  sigprocmask(SIG_BLOCK, &set, 0);
  return set;
}

static void show_events(int instance, const char *what) {
  printf("%s:", what);
  for (int count = read(instance, bytes, sizeof bytes), at = 0; at < count;) {
    struct inotify_event *event = (void *)(bytes + at);
    printf(" [%d %x %d %d %s]", event->wd, event->mask, event->cookie != 0, event->len, event->len ? event->name : "");
    at += sizeof *event + event->len;
  }
  puts("");
}
#define EVENTS(call) (call, show_events(instance, #call))

static void watches(void) {
  int instance = inotify_init1(IN_NONBLOCK), file;
  SHOW(inotify_add_watch(instance, ".", IN_ALL_EVENTS));
  EVENTS(file = open("a", O_CREAT | O_RDWR, 0600));
  EVENTS((write(file, "x", 1), write(file, "y", 1)));
  SHOW(inotify_add_watch(instance, "a", IN_OPEN | IN_ONLYDIR));
  SHOW(inotify_add_watch(instance, "a", IN_ALL_EVENTS));
  SHOW(inotify_add_watch(instance, "a", IN_OPEN | IN_MASK_CREATE));
  SHOW(inotify_add_watch(instance, "a", IN_OPEN | IN_MASK_ADD));
  EVENTS(pread(file, bytes, 1, 0));
  EVENTS(read(file, bytes, 1));
  EVENTS(ftruncate(file, 1));
  EVENTS(truncate("a", 0));
  EVENTS(close(dup(file)));
  EVENTS(close(file));
  EVENTS(chmod("a", 0640));
  EVENTS(utime("a", 0));
  EVENTS(rename("a", "b"));
  EVENTS(close(open("b", O_RDONLY)));
  EVENTS(link("b", "c"));
  EVENTS(unlink("c"));
  EVENTS(symlink("x", "c"));
  EVENTS(rename("c", "b"));
  EVENTS(mkdir("d", 0700));
  SHOW(inotify_add_watch(instance, "d", IN_ALL_EVENTS));
  for (int count = 0; count < 2; count++) EVENTS(renameat2(AT_FDCWD, "b", AT_FDCWD, "d", RENAME_EXCHANGE));
  EVENTS(rmdir("d"));
  SHOW(inotify_add_watch(instance, ".", IN_DELETE | IN_ONESHOT));
  fcntl(instance, F_SETFL, 0);
  if (fork() == 0) _exit(usleep(1000) + unlink("b"));
  SHOW(read(instance, bytes, 16));
  EVENTS(wait(0));
  SHOW(inotify_rm_watch(instance, 1));
}

static void semaphores(void) {
  int set = semget(IPC_PRIVATE, 2, 0600);
  struct sembuf both[] = {{0, -1, SEM_UNDO}, {1, -1, IPC_NOWAIT}}, give = {0, 1, 0}, outside = {2, 1, 0};
  struct semid_ds status;
  SHOW(semctl(set, 0, SETVAL, 40000));
  SHOW(semctl(set, 0, SETALL, (short[2]){1}));
  SHOW(semop(set, both, 2));
  SHOW(semop(set, &outside, 1));
  if (fork() == 0) _exit(semop(set, both, 1) + semop(set, both, 1));
  while (semctl(set, 0, GETNCNT) == 0) usleep(1000);
  SHOW(semtimedop(set, both, 1, &(struct timespec){.tv_nsec = 1000}));
  semop(set, &give, 1);
  SHOW(wait(0) > 0 ? semctl(set, 0, GETVAL) : -1);
  SHOW(semctl(set, 0, IPC_STAT, &status) ?: status.sem_nsems + status.sem_perm.mode + (status.sem_otime > 0));
  if (fork() == 0) SHOW(semop(set, &(struct sembuf){0}, 1)), _exit(0);
  while (semctl(set, 0, GETZCNT) == 0) usleep(1000);
  semctl(set, 0, IPC_RMID);
  wait(0);
  SHOW(semop(set, &give, 1));
}

static void handovers(void) {
  int set = semget(IPC_PRIVATE, 1, 0600), killed;
  struct sembuf give = {0, 1}, take = {0, -1}, zero = {0};
  if ((killed = fork()) == 0) _exit(semop(set, &take, 1));
  while (semctl(set, 0, GETNCNT) == 0) usleep(1000);
  kill(killed, SIGKILL), wait(0);
  SHOW(semop(set, &give, 1) ?: semctl(set, 0, GETVAL));
  if (fork() == 0) SHOW(semop(set, &zero, 1)), _exit(0);
  while (semctl(set, 0, GETZCNT) == 0) usleep(1000);
  semop(set, &take, 1), semop(set, &give, 1), wait(0);
  semop(set, &take, 1);
  if (fork() == 0) SHOW(semop(set, &take, 1)), _exit(0);
  while (semctl(set, 0, GETNCNT) == 0) usleep(1000);
  semop(set, &give, 1), semctl(set, 0, IPC_RMID), wait(0);
}

static void held_files(void) {
  int file = open("held", O_CREAT | O_RDWR, 0600), path = open("held", O_PATH), ends[2];
  struct stat status;
  ftruncate(file, 200000);
  pipe(ends);
  SHOW(sendfile(ends[1], file, 0, 200000));
  SHOW(lseek(file, 0, SEEK_CUR));
  SHOW(splice(ends[0], 0, ends[1], 0, 1, 0));
  munmap(mmap(0, 1, PROT_READ, MAP_SHARED, file, 0), 1);
  close(file), unlink("held"), fsync(open(".", O_RDONLY));
  SHOW(fstat(path, &status) ?: status.st_size);
}

static void messages(void) {
  int queue = msgget(IPC_PRIVATE, 0600);
  struct { long type; char text[8]; } message = {3, "text"};
  struct msqid_ds status;
  for (; message.type >= 0; message.type--) SHOW(msgsnd(queue, &message, 4 + message.type, 0));
  SHOW(msgctl(queue, IPC_STAT, &status) ?: status.msg_qnum);
  SHOW(msgrcv(queue, &message, 8, -2, 0));
  SHOW(msgrcv(queue, &message, 8, 3, MSG_EXCEPT));
  SHOW(msgrcv(queue, &message, 2, 0, 0));
  SHOW(msgrcv(queue, &message, 2, 3, MSG_NOERROR));
  SHOW(msgrcv(queue, &message, 8, 0, IPC_NOWAIT));
  SHOW(msgctl(queue, IPC_RMID, 0));
}

static void memory(void) {
  int segment = shmget(IPC_PRIVATE, 100, 0600);
  struct shmid_ds status;
  char *first = shmat(segment, 0, 0);
  SHOW(shmctl(segment, IPC_RMID, 0));
  char *second = shmat(segment, 0, 0);
  SHOW((*first = 7, *second));
  SHOW(shmctl(segment, IPC_STAT, &status) ?: status.shm_nattch + status.shm_segsz);
  SHOW(mincore(first, 1, (void *)bytes));
  SHOW(shmdt(first) + shmdt(second));
  SHOW(shmctl(segment, IPC_STAT, &status));
  SHOW(mincore(first, 1, (void *)bytes));
  SHOW(mincore(first + 1, 1, (void *)bytes));
  SHOW(msync(first, 1, MS_ASYNC));
#ifdef MAP_32BIT
  for (int count = 0; count < 2; count++) SHOW((long)mmap(0, 1, PROT_READ, MAP_PRIVATE | MAP_ANON | MAP_32BIT, -1, 0) >> 31);
#endif
}

static pthread_mutex_t mutex;
static volatile int holders;

static void *hold(void *keeps) {
  pthread_mutex_lock(&mutex);
  SHOW(++holders);
  usleep(1000);
  if (!keeps) holders--, pthread_mutex_unlock(&mutex);
  return 0;
}

static void inheritance(void) {
  pthread_mutexattr_t kind;
  pthread_t threads[3];
  pthread_mutexattr_init(&kind);
  pthread_mutexattr_setprotocol(&kind, PTHREAD_PRIO_INHERIT);
  pthread_mutexattr_setrobust(&kind, PTHREAD_MUTEX_ROBUST);
  SHOW(pthread_mutex_init(&mutex, &kind));
  sigaction(SIGUSR1, &(struct sigaction){.sa_handler = on_signal}, 0);
  pthread_mutex_lock(&mutex);
  for (int each = 0; each < 3; each++) pthread_create(threads + each, 0, hold, 0);
  usleep(1000);
  pthread_kill(*threads, SIGUSR1);
  while (!caught) usleep(1000);
  SHOW(holders);
  pthread_mutex_unlock(&mutex);
  for (int each = 0; each < 3; each++) pthread_join(threads[each], 0);
  pthread_create(threads, 0, hold, "keeps");
  while (!holders) usleep(100);
  SHOW(pthread_mutex_lock(&mutex));
}

static void timers(void) {
  timer_t timer;
  signal(SIGPROF, on_signal);
  signal(SIGALRM, on_signal);
  setitimer(ITIMER_PROF, &(struct itimerval){.it_value.tv_usec = 500}, 0);
  while (!caught) getppid();
  SHOW(caught);
  SHOW(timer_create(CLOCK_THREAD_CPUTIME_ID, 0, &timer));
  timer_settime(timer, 0, &(struct itimerspec){.it_value.tv_nsec = 500000}, 0);
  while (caught != SIGALRM) getppid();
  sigset_t set = blocked(SIGALRM);
  timer_create(CLOCK_MONOTONIC, 0, &timer);
  timer_settime(timer, 0, &(struct itimerspec){{0, 1000000}, {0, 1}}, 0);
  usleep(5000);
  SHOW(sigwaitinfo(&set, 0));
  SHOW(timer_getoverrun(timer) >= 3);
  SHOW(getitimer(3, (void *)bytes));
  struct timex state = {0};
  SHOW(adjtimex(&state) >= 0 && labs(state.time.tv_sec - time(0)) < 1000);
}

static void options(void) {
  int attributes[14], header[2] = {0}, status;
  SHOW(setpriority(PRIO_PROCESS, 0, 30) ?: getpriority(PRIO_PROCESS, 0));
  SHOW(sched_setscheduler(0, SCHED_BATCH, &(struct sched_param){0}) ?: sched_getscheduler(0));
  SHOW(sched_setscheduler(0, SCHED_FIFO, &(struct sched_param){0}));
  SHOW(sched_get_priority_max(SCHED_RR));
  SHOW(syscall(SYS_sched_getattr, 0, attributes, 48, 0) ?: 100 * attributes[1] + attributes[4]);
  SHOW(syscall(SYS_capget, header, 0) ?: *header);
  SHOW(syscall(SYS_capset, header, bytes));
  SHOW(prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) ?: prctl(PR_GET_NO_NEW_PRIVS, 0, 0, 0, 0));
  SHOW(prctl(PR_SET_PDEATHSIG, 99));
  SHOW(prctl(PR_CAPBSET_READ, 99));
  SHOW(prctl(PR_SET_CHILD_SUBREAPER, 1));
  if (fork() == 0) _exit(fork() ? 3 : usleep(1000) + 3);
  for (int count = 0; count < 3; count++) SHOW(wait(&status) < 0 ? -1 : status);
  fexecve(open("/bin/echo", O_RDONLY), (char *[]){"echo", "executed", 0}, environ);
}

static void descriptors(void) {
  int ends[2], others[2];
  struct stat status;
  sigset_t set = blocked(SIGIO);
  SHOW(pipe2(ends, O_APPEND));
  pipe(ends);
  SHOW(fcntl(*ends, 999));
  SHOW(fcntl(*ends, F_SETOWN, getpid()) ?: fcntl(*ends, F_GETOWN) == getpid());
  SHOW(fcntl(*ends, F_SETFL, O_ASYNC));
  SHOW(vmsplice(ends[1], &(struct iovec){bytes, 3}, 1, 0));
  SHOW(sigwaitinfo(&set, 0));
  SHOW(pipe(others) ?: tee(*ends, others[1], 2, 0));
  SHOW(10 * read(*ends, bytes, 9) + read(*others, bytes, 9));
#ifdef SYS_getdents
  SHOW(syscall(SYS_getdents, open(".", O_RDONLY), bytes, sizeof bytes));
  SHOW(100 * bytes[18] + bytes[23]);
  SHOW(syscall(SYS_utime, ".", &(struct utimbuf){5, 6}) ?: stat(".", &status) ?: 10 * status.st_atime + status.st_mtime);
#endif
}

static void *rest(void *unused) { return pause(), unused; }

static sigjmp_buf before_fault;
static void on_fault(int number) { siglongjmp(before_fault, number); }
#define SHOW_SIGNAL(work) do { int number = sigsetjmp(before_fault, 1); if (!number) work; show(#work, number); } while (0)

/* Prints the first byte of each page, as read(2) finds it. The sync lets the simulator protect the pages again. */
static void show_pages(int file) {
  fdatasync(file);
  for (int page = 0; pread(file, bytes, 1, 4096 * page) == 1; page++) putchar(bytes[0] ?: '.');
  puts("");
}

static void fill_pages(char *map, int count, char value) {
  while (count--) map[4096 * count] = value;
}

static void stores(void) {
  int file = open("mapped", O_RDWR | O_CREAT, 0600), ends[2];
  signal(SIGSEGV, on_fault), signal(SIGBUS, on_fault), pipe(ends), ftruncate(file, 4096 * 40);
  char *volatile map = mmap(0, 4096 * 30, PROT_READ, MAP_SHARED, file, 0);
  SHOW_SIGNAL(map[0] = 1);
  mprotect(map, 4096 * 30, PROT_READ | PROT_WRITE), fill_pages(map, 30, 'a'), show_pages(file);
  SHOW_SIGNAL(((void (*)(void))map)());
  fill_pages(map, 28, 'b'), madvise(map, 4096 * 30, MADV_DONTNEED), show_pages(file);
  write(ends[1], "cc", 2), SHOW(read(ends[0], map + 4096 * 29 - 1, 2));
  fill_pages(map, 26, 'd');
  if (fork() == 0) read(ends[0], bytes, 1), fill_pages(map, 24, 'e'), _exit(0);
  show_pages(file), write(ends[1], "", 1), wait(0), show_pages(file);
  map[4096] = 'f', map = mremap(map, 4096 * 30, 4096 * 41, MREMAP_MAYMOVE), map[4096 * 39] = 'f';
  SHOW_SIGNAL(map[4096 * 40] = 1);
  mprotect(map + 4096, 4096, PROT_READ);
  SHOW_SIGNAL(map[4096] = 1);
  mmap(map, 4096, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_FIXED, -1, 0);
  fill_pages(map + 8192, 20, 'g'), munmap(map + 4096, 4096 * 40), show_pages(file);
  SHOW_SIGNAL(map[0] = 1);
}

static void unnamed(void) {
  int file = open(".", O_TMPFILE | O_RDWR, 0600), only = open(".", O_TMPFILE | O_RDWR | O_EXCL, 0600);
#define LINK(from, name) (sprintf(bytes, "/proc/self/fd/%d", from), linkat(AT_FDCWD, bytes, AT_FDCWD, name, AT_SYMLINK_FOLLOW))
  SHOW(open(".", O_TMPFILE | O_RDONLY, 0600)), SHOW(open("missing", O_TMPFILE | O_RDWR, 0600));
  SHOW(write(file, "new", 3)), SHOW(fsync(file)), SHOW(LINK(only, "a")), SHOW(LINK(file, "a")), SHOW(LINK(file, "a"));
  SHOW(read(open("a", O_RDONLY), bytes, 9)), SHOW(open("a", O_TMPFILE | O_RDWR, 0600));
  unlink("a"), SHOW(LINK(file, "a"));
}

static void attributes(void) {
  int file = creat("a", 0600);
  symlink("a", "link");
  SHOW(getxattr("a", "user.x", bytes, 9)), SHOW(setxattr("a", "user.x", "1", 1, XATTR_REPLACE));
  SHOW(setxattr("link", "user.x", "123", 3, XATTR_CREATE)), SHOW(fsetxattr(file, "user.x", "1", 1, XATTR_CREATE));
  SHOW(fgetxattr(file, "user.x", 0, 0)), SHOW(getxattr("a", "user.x", bytes, 2)), SHOW(getxattr("a", "user.x", bytes, 9));
  puts(bytes), SHOW(listxattr("a", 0, 0) - llistxattr("link", 0, 0));
  SHOW(lsetxattr("link", "user.x", "1", 1, 0)), SHOW(setxattr("a", "trusted.x", "1", 1, 0)), SHOW(setxattr("a", "x", "1", 1, 0));
  SHOW(removexattr("a", "user.x")), SHOW(removexattr("a", "user.x"));
  chmod("a", 0400), SHOW(setxattr("a", "user.x", "1", 1, 0));
}

static void edges(void) {
  int counter = eventfd(2, EFD_SEMAPHORE), instance = epoll_create1(0);
  struct epoll_event event = {EPOLLIN | EPOLLET};
  epoll_ctl(instance, EPOLL_CTL_ADD, counter, &event), SHOW(epoll_wait(instance, &event, 1, 0));
  read(counter, bytes, 8), SHOW(epoll_wait(instance, &event, 1, 0));
  write(counter, bytes, 8), SHOW(epoll_wait(instance, &event, 1, 0));
}

static void show_read(int file) {
  long count = read(file, bytes, 99);
  show("read", count);
  for (int at = 0; at < count; at++) printf(bytes[at] > ' ' ? "%c" : "<%d>", bytes[at]);
  puts(".");
}

static void titles(void) {
  if (!words[2]) execle(words[0], "probe", "titles", "x", NULL, (char *[]){"A=1", "B=234567", 0});
  char path[40];
  sprintf(path, "/proc/%d/cmdline", getpid());
  for (char **title = (char *[]){"probe", "short 1", "longer than the words", 0}; *title; title++) {
    strcpy(words[0], *title);
    if (fork() == 0) words[0][0] = 'X', show_read(open(path, O_RDONLY)), show_read(open("/proc/self/cmdline", O_RDONLY)), exit(0);
    wait(0), show_read(open("/proc/self/environ", O_RDONLY));
  }
  int child = fork();
  if (child == 0) exit(0);
  waitid(P_PID, child, &(siginfo_t){0}, WEXITED | WNOWAIT);
  sprintf(path, "/proc/%d/cmdline", child), show_read(open(path, O_RDONLY));
}

static int events_of(int file) {
  struct pollfd asked = {file, POLLIN | POLLOUT};
  return poll(&asked, 1, 0), asked.revents;
}

/* Linux passes the bytes on in the background, so one read may get only some of them. */
static void show_line(int master) {
  for (char byte = 0; byte != '\n' && read(master, &byte, 1) == 1;) printf(byte > ' ' ? "%c" : "<%d>", byte);
  puts(".");
}

static void terminals(void) {
  struct termios mode = {0};
  int master = posix_openpt(O_RDWR | O_NOCTTY);
  SHOW(open(ptsname(master), O_RDWR | O_NOCTTY));
  SHOW(grantpt(master) + unlockpt(master) + events_of(master));
  int slave = open(ptsname(master), O_RDWR | O_NOCTTY);
  SHOW(strcmp(ttyname(slave), ptsname(master)) == 0);
  SHOW(tcgetpgrp(slave));
  SHOW(lseek(slave, 0, SEEK_SET));
  tcgetattr(slave, &mode), printf("%x %x %x %x", mode.c_iflag, mode.c_oflag, mode.c_cflag, mode.c_lflag);
  for (int key = 0; key < 17; key++) printf(" %d", mode.c_cc[key]);
  dprintf(master, "no\025ab\177c\001\r"), show_read(slave), show_line(master);
  dprintf(master, "d\004\004e\n"), show_read(slave), show_read(slave), show_read(slave), show_line(master);
  dprintf(slave, "out\n"), show_line(master);
  dprintf(master, "dropped\n"), show_line(master), tcflush(slave, TCIFLUSH);
  SHOW(events_of(slave));
  dprintf(master, "kept\n"), show_line(master);
  cfmakeraw(&mode), tcsetattr(slave, TCSANOW, &mode), show_read(slave);
  dprintf(master, "\003\r"), show_read(slave), dprintf(slave, "raw\n"), show_line(master);
  mode.c_cc[VMIN] = 0, mode.c_cc[VTIME] = 1, tcsetattr(slave, TCSANOW, &mode), show_read(slave);
  if (fork() == 0) dprintf(slave, "%100000d", 1), exit(0);
  close(slave);
  long total = 0;
  for (long count; total < 100000 && (count = read(master, bytes, 4096)) > 0;) total += count;
  SHOW(total), wait(0), show_read(master), SHOW(events_of(master));
  slave = open(ptsname(master), O_RDWR | O_NOCTTY), close(master);
  show_read(slave), SHOW(write(slave, "x", 1)), SHOW(events_of(slave)), SHOW(tcgetattr(slave, &mode));
}

/* The leader of a session ends by a key, a new size or a hang-up. Its child then gets a signal too. */
static void sessions(void) {
  prctl(PR_SET_CHILD_SUBREAPER, 1), signal(SIGINT, SIG_DFL), signal(SIGHUP, SIG_DFL);
  for (int way = 0, master, status; way < 3; way++) {
    int leader = forkpty(&master, 0, 0, 0);
    if (leader == 0) {
      signal(SIGINT, SIG_IGN);
      if (fork() == 0) pause();
      signal(SIGINT, SIG_DFL), signal(SIGWINCH, _exit);
      dprintf(open("/dev/tty", O_WRONLY), "%d %d\n", tcgetsid(0) == getpid(), tcsetpgrp(0, getpid())), pause();
    }
    show_line(master), SHOW(tcgetpgrp(master) == leader), SHOW(ioctl(master, TIOCSCTTY, 0));
    if (way == 0) write(master, "\003", 1);
    if (way == 1) ioctl(master, TIOCSWINSZ, &(struct winsize){24, 80});
    if (way == 2) close(master);
    waitpid(leader, &status, 0), SHOW(status), wait(&status), SHOW(status);
  }
  int first, second;
  if (fork() == 0) _exit(daemon(0, 0));
  wait(&first), wait(&second), SHOW(first + second);
}

/** The child of a fork finds a written page in the details of its mappings. */
static void shared_page(void) {
  char *page = (char *)mmap(0, 3 * 4096, PROT_READ, MAP_PRIVATE | MAP_ANON, -1, 0) + 4096, line[300];
  mprotect(page, 4096, PROT_READ | PROT_WRITE);
  *page = 1;
  if (fork()) return (void)wait(0);
  FILE *details = fopen("/proc/self/smaps", "r");
  for (unsigned long at = 0, first, second; fgets(line, sizeof line, details);) {
    if (sscanf(line, "%lx-%lx", &first, &second) == 2) at = first;
    else if (at == (long)page && sscanf(line, "%[^:]: %lu", bytes, &first) == 2 && strstr("Size Rss Shared_Dirty Private_Dirty", bytes))
      printf("%s %lu\n", bytes, first);
  }
}

static void system_files(void) {
  pthread_t thread;
  pthread_create(&thread, 0, rest, 0);
  SHOW(pthread_setname_np(thread, "worker") + pthread_getname_np(thread, bytes, 16));
  puts(bytes);
  system("ulimit -n 99; cut -c1-26 /proc/self/limits; grep 'open files' /proc/self/limits | cut -c27-73;"
         "head -2 /proc/net/dev; echo 1000 >/proc/$$/oom_score_adj; cat /proc/$$/oom_score_adj /proc/sys/kernel/ostype;"
         "head -qn1 /proc/net/route /proc/net/arp; grep -ow -m1 -e avx -e sse4_2 -e atomics /proc/cpuinfo;"
         "stat -c %t:%T /dev/null /dev/zero /dev/random /dev/urandom /dev/tty;"
         "cd /sys/class/net/lo; cat addr_len address broadcast ifindex type uevent;"
         "wc -w </proc/self/stat; ls /proc/sys/fs/inotify");
}

/** Counts its starts in a segment and in a file in memory, and holds a semaphore and a lock until it is killed. */
static void leftovers(void) {
  int *starts = shmat(shmget(1, 4, IPC_CREAT | 0600), 0, 0), set = semget(1, 2, IPC_CREAT | 0600);
  int file = open("/dev/shm/starts", O_CREAT | O_WRONLY | O_APPEND, 0600);
  semop(set, (struct sembuf[]){{0, 1, 0}, {1, 1, SEM_UNDO}}, 2);
  write(file, "x", flock(file, LOCK_EX | LOCK_NB) + 1);
  printf("%d %ld %d %d\n", ++*starts, lseek(file, 0, SEEK_END), semctl(set, 0, GETVAL), semctl(set, 1, GETVAL));
  pause();
}

/** Polls a silent socket for the given milliseconds, and fails. */
static void silence(void) {
  int pair[2], ms = atoi(words[3]);
  socketpair(AF_UNIX, SOCK_STREAM, 0, pair);
  write(*pair, "x", 1);
  struct pollfd asked = {*pair, POLLIN};
  exit(1 + (strcmp(words[2], "poll") ? ppoll(&asked, 1, &(struct timespec){0, ms * 1000000}, 0) : poll(&asked, 1, ms)));
}

/** Waits for ten seconds in the given way, and prints how many have passed. */
static void deadline(void) {
  struct itimerspec setting = {.it_value.tv_sec = time(0) + 10};
  struct timespec from, to;
  sigset_t set = blocked(SIGALRM);
  int file = timerfd_create(CLOCK_REALTIME, 0);
  timer_t timer;
  sem_t empty;
  timer_create(CLOCK_REALTIME, 0, &timer);
  sem_init(&empty, 0, 0);
  clock_gettime(CLOCK_MONOTONIC, &from);
#define WAY(name) if (strcmp(words[2], name) == 0)
  WAY("duration") sleep(10);
  WAY("sleep") clock_nanosleep(CLOCK_REALTIME, TIMER_ABSTIME, &setting.it_value, 0);
  WAY("futex") sem_timedwait(&empty, &setting.it_value);
  WAY("timer") timer_settime(timer, TIMER_ABSTIME, &setting, 0), sigwaitinfo(&set, 0);
  WAY("timerfd") timerfd_settime(file, TFD_TIMER_ABSTIME, &setting, 0), read(file, bytes, 8);
  WAY("cancel") timerfd_settime(file, TFD_TIMER_ABSTIME | TFD_TIMER_CANCEL_ON_SET, &setting, 0), show("read", read(file, bytes, 8));
  clock_gettime(CLOCK_MONOTONIC, &to);
  printf("%ld\n", to.tv_sec - from.tv_sec);
}

static long ns_of(clockid_t clock) {
  struct timespec time;
  clock_gettime(clock, &time);
  return time.tv_sec * 1000000000 + time.tv_nsec;
}

/* Counts the rounds of a loop that would double its work in each, until that takes the given time on the given clock. */
static void calibration(void) {
  int clock = atoi(words[2]), most = 0;
  for (int left = atoi(words[4]); left > 0; left--)
    for (int round = 1; round < 99; round++) {
      long start = ns_of(clock);
      if (round > most) most = round;
      if (ns_of(clock) - start > atol(words[3])) break;
    }
  printf("%d\n", most);
}

/* The test fills the disk at the first line. A store of zeros has given the first page its block before that. */
static void full_disk(void) {
  int file = open("mapped", O_RDWR | O_CREAT, 0600);
  signal(SIGBUS, on_fault), ftruncate(file, 4096 * 40), fallocate(file, 0, 4096 * 30, 4096);
  char *volatile map = mmap(0, 4096 * 40, PROT_READ | PROT_WRITE, MAP_SHARED, file, 0);
  fill_pages(map, 20, 0), fsync(file), puts("fill");
  SHOW_SIGNAL(map[0] = 1);
  SHOW_SIGNAL(map[4096 * 30] = 1);
  SHOW_SIGNAL(map[4096 * 31] = 1);
}

static void refused(void) {
  syscall(SYS_mq_open, "name", 0);
  mkdirat(open("/var", O_RDONLY), "kv", 0700);
  open("/etc/hosts", O_WRONLY);
  open("/proc/slabinfo", O_RDONLY);
  // Linux refuses these too.
  open("missing", O_RDONLY);
  open("/proc/1/ctty", O_RDONLY);
  creat("own", 0), creat("own", 0);
}

#define TOPIC(name) if (strcmp(words[1], #name) == 0) return name(), 0

int main(int count, char **given) {
  words = given;
  setvbuf(stdout, 0, _IOLBF, 0);
  TOPIC(watches); TOPIC(semaphores); TOPIC(messages); TOPIC(memory); TOPIC(inheritance); TOPIC(timers); TOPIC(options);
  TOPIC(handovers); TOPIC(held_files); TOPIC(stores); TOPIC(edges); TOPIC(unnamed); TOPIC(attributes); TOPIC(calibration);
  TOPIC(titles); TOPIC(terminals); TOPIC(sessions); TOPIC(shared_page); TOPIC(silence);
  TOPIC(descriptors); TOPIC(system_files); TOPIC(leftovers); TOPIC(deadline); TOPIC(refused); TOPIC(full_disk);
  return 2;
}
