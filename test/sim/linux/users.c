/*
 * Checks the rules for users and for process 1, and prints each line that fails. It starts as root and as process 1, with
 * Docker's capabilities, in an empty directory. The same checks pass on Linux.
 */
#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <linux/capability.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/auxv.h>
#include <sys/file.h>
#include <sys/fsuid.h>
#include <sys/prctl.h>
#include <sys/sendfile.h>
#include <sys/shm.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <unistd.h>
#include <utime.h>

#define IS(condition) ((condition) ? 0 : dprintf(1, "line %d: %s (errno %d)\n", __LINE__, #condition, errno))
#define OK(call) IS((long)(call) != -1)
#define FAILS(error, call) IS((long)(call) == -1 && errno == error)
#define CHILD(...) do { int id = fork(), status; if (!id) { __VA_ARGS__; _exit(0); } IS(waitpid(id, &status, 0) == id && !status); } while (0)
/* The group of each user is 100 higher. */
#define AS(user, ...) CHILD(OK(setgid(user + 100)); OK(setuid(user)); __VA_ARGS__)
/* The text has the user, the effective user and group, AT_SECURE and the effective capabilities. */
#define RUNS(path, text) OK(execl(path, path, text, NULL))

static struct __user_cap_header_struct header = {_LINUX_CAPABILITY_VERSION_3};
static struct __user_cap_data_struct sets[2];
static unsigned capabilities(void) { syscall(SYS_capget, &header, sets); return sets[0].effective; }
static int set_capabilities(unsigned all) { sets[0] = (struct __user_cap_data_struct){all, all, all}; return syscall(SYS_capset, &header, sets); }
static int users_are(int real, int effective, int saved) { uid_t r, e, s; getresuid(&r, &e, &s); return r == real && e == effective && s == saved; }
static int file_is(char *path, int user, int group, int mode) { struct stat s; return !lstat(path, &s) && s.st_uid == user && s.st_gid == group && (s.st_mode & 07777) == mode; }
static int has(char *path, char *part) { char text[4096] = ""; read(open(path, O_RDONLY), text, 4095); return !!strstr(text, part); }
static void make(char *path, int user, int group, int mode) { close(creat(path, 0)); OK(chown(path, user, group)); OK(chmod(path, mode)); }
static void *drop_thread(void *unused) { OK(syscall(SYS_setuid, 5)); return 0; }
static void *drop_process(void *unused) { OK(setuid(5)); return 0; }
static void in_thread(void *(*work)(void *)) { pthread_t thread; pthread_create(&thread, 0, work, 0); pthread_join(thread, 0); }

static void ids(void) {
  gid_t groups[] = {9, 8};
  IS(capabilities() == 0xa80425fb);
  AS(5, IS(users_are(5, 5, 5) && !capabilities()); FAILS(EPERM, setuid(0)); FAILS(EPERM, setgid(0)));
  AS(5, FAILS(EPERM, setgroups(0, 0)); FAILS(EPERM, chroot("/")); FAILS(EPERM, set_capabilities(1)));
  AS(5, FAILS(EPERM, prctl(PR_CAPBSET_DROP, 0)); IS(file_is("/proc/self/.", 5, 105, 0555)));
  CHILD(OK(chroot("/")));
  CHILD(seteuid(5); IS(users_are(0, 5, 0) && !capabilities()); OK(setuid(0)); IS(capabilities() == 0xa80425fb));
  CHILD(setreuid(5, 6); IS(users_are(5, 6, 6)); setreuid(-1, 5); IS(users_are(5, 5, 6)); FAILS(EPERM, setreuid(6, -1)));
  CHILD(setresuid(5, 6, 7); IS(has("/proc/self/status", "Uid:\t5\t6\t7\t6\n")); FAILS(EPERM, setresuid(8, -1, -1)));
  CHILD(IS(setfsuid(5) == 0 && setfsuid(-1) == 5 && capabilities() == 0xa00425e0));
  CHILD(setgroups(2, groups); FAILS(EINVAL, getgroups(1, groups)); IS(getgroups(2, groups) == 2 && groups[0] == 8));
  CHILD(in_thread(drop_thread); IS(getuid() == 0); in_thread(drop_process); IS(getuid() == 5));
}

static void files(void) {
  gid_t group = 50;
  make("file", 5, 50, 0460);
  OK(open("file", O_RDWR));
  FAILS(EACCES, access("file", X_OK));
  AS(5, OK(open("file", O_RDONLY)); FAILS(EACCES, open("file", O_WRONLY)); FAILS(EACCES, truncate("file", 0)));
  AS(6, FAILS(EACCES, open("file", O_RDONLY)); FAILS(EPERM, chmod("file", 0)); FAILS(EACCES, utime("file", 0)));
  CHILD(setgroups(1, &group); setuid(6); OK(utime("file", 0)); FAILS(EPERM, utime("file", &(struct utimbuf){1, 1})));
  CHILD(seteuid(6); OK(access("file", R_OK)); FAILS(EACCES, faccessat(AT_FDCWD, "file", R_OK, AT_EACCESS)));
  AS(5, FAILS(EPERM, chown("file", 6, -1)); FAILS(EPERM, chown("file", -1, 51)));
  AS(5, chmod("file", 06755); IS(file_is("file", 5, 50, 04755)); chown("file", -1, 105); IS(file_is("file", 5, 105, 0755)));
  link("file", "second"); IS(file_is("second", 5, 105, 0755));
  symlink("file", "link"); lchown("link", 7, 8); IS(file_is("link", 7, 8, 0777));
  AS(5, FAILS(EACCES, unlink("file")); FAILS(EACCES, mkdir("new", 0777)));
  mkdir("private", 0700);
  AS(5, FAILS(EACCES, chdir("private")); FAILS(EACCES, open("private/a", O_RDONLY)));
  mkdir("sticky", 01777);
  AS(5, umask(027); creat("sticky/a", 0666); IS(file_is("sticky/a", 5, 105, 0640)));
  AS(6, FAILS(EPERM, unlink("sticky/a")); creat("sticky/b", 0); FAILS(EPERM, rename("sticky/b", "sticky/a")));
  AS(5, OK(unlink("sticky/a")));
  OK(unlink("sticky/b"));
  mkdir("team", 0); make("team", 0, 50, 02777);
  AS(5, mkdir("team/a", 0700); creat("team/b", 02770); IS(file_is("team/a", 5, 50, 02700) && file_is("team/b", 5, 50, 0770)));
  IS(file_is("/dev/null", 0, 0, 0666));
}

static void programs(void) {
  int from = open("/proc/self/exe", O_RDONLY), to = creat("run", 0744);
  while (sendfile(to, from, 0, 1 << 20) > 0);
  close(to);
  AS(5, FAILS(EACCES, execl("run", "run", "", NULL)));
  chmod("run", 0711);
  AS(5, RUNS("run", "5 5 105 0 0"));
  CHILD(prctl(PR_CAPBSET_DROP, CAP_CHOWN); RUNS("run", "0 0 0 0 a80425fa"));
  CHILD(prctl(PR_SET_SECUREBITS, 3); FAILS(EPERM, prctl(PR_SET_SECUREBITS, 2)); RUNS("run", "0 0 0 0 0"));
  CHILD(prctl(PR_SET_KEEPCAPS, 1); setuid(5); OK(set_capabilities(3)); prctl(PR_CAP_AMBIENT, PR_CAP_AMBIENT_RAISE, 1, 0, 0); RUNS("run", "5 5 0 0 2"));
  chmod("run", 04755);
  AS(5, RUNS("run", "5 0 105 1 a80425fb"));
  AS(5, prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0); RUNS("run", "5 5 105 0 0"));
  chown("run", 6, 50); chmod("run", 06755);
  CHILD(RUNS("run", "0 6 50 1 0"));
}

static void peers(void) {
  struct sockaddr_un address = {AF_UNIX, "socket"};
  struct ucred peer;
  struct shmid_ds status;
  int listener = socket(AF_UNIX, SOCK_STREAM, 0), client = socket(AF_UNIX, SOCK_STREAM, 0);
  bind(listener, (void *)&address, sizeof address); listen(listener, 1); chown("socket", 5, 0); chmod("socket", 0755);
  AS(6, FAILS(EACCES, connect(client, (void *)&address, sizeof address)));
  AS(5, OK(connect(client, (void *)&address, sizeof address)));
  getsockopt(accept(listener, 0, 0), SOL_SOCKET, SO_PEERCRED, &peer, &(socklen_t){sizeof peer});
  IS(peer.uid == 5 && peer.gid == 105 && has("/proc/net/unix", " 00010000 0001 01 "));
  AS(5, OK(shmget(42, 1, IPC_CREAT | 0604)));
  int segment = shmget(42, 1, 0);
  OK(shmctl(segment, IPC_STAT, &status));
  IS(status.shm_perm.uid == 5 && status.shm_perm.cgid == 105);
  FAILS(EACCES, shmget(42, 1, 0600)); FAILS(EACCES, shmat(segment, 0, 0)); FAILS(EPERM, shmctl(segment, IPC_RMID, 0));
  AS(5, OK(shmctl(segment, IPC_RMID, 0)));
}

static void processes(void) {
  sigset_t set;
  siginfo_t info;
  IS(getpid() == 1 && getppid() == 0);
  CHILD(OK(kill(1, SIGTERM)); OK(kill(1, SIGKILL)); OK(kill(1, SIGSTOP)); OK(kill(1, SIGABRT)));
  AS(5, FAILS(EPERM, kill(1, 0)); FAILS(EPERM, syscall(SYS_tgkill, 1, 1, 0)); OK(kill(1, SIGCONT)));
  sigemptyset(&set); sigaddset(&set, SIGTERM); sigprocmask(SIG_BLOCK, &set, 0);
  CHILD(setreuid(5, 0); kill(1, SIGTERM));
  IS(sigwaitinfo(&set, &info) == SIGTERM && info.si_uid == 5);
  raise(SIGTERM); sigprocmask(SIG_UNBLOCK, &set, 0);
  AS(5, if (!fork()) _exit(7));
  IS(!waitid(P_ALL, 0, &info, WEXITED) && info.si_status == 7 && info.si_uid == 5);
}

/* In a container, this program is an unchanged file of the image until the chmod. */
static void locks(void) {
  char *path = realpath("/proc/self/exe", 0);
  int file = open(path, O_RDONLY);
  struct flock shared = {F_RDLCK}, wanted = {F_WRLCK};
  OK(flock(file, LOCK_EX)); OK(fcntl(file, F_SETLK, &shared)); OK(fsync(file)); OK(fdatasync(file));
  for (int round = 0; round < 2; round++) {
    CHILD(int own = open(path, O_RDONLY); FAILS(EWOULDBLOCK, flock(own, LOCK_SH | LOCK_NB));
          OK(fcntl(own, F_GETLK, &wanted)); IS(wanted.l_type == F_RDLCK && wanted.l_pid == 1));
    OK(chmod(path, 0775));
  }
  close(file);
  CHILD(OK(flock(open(path, O_RDONLY), LOCK_EX | LOCK_NB)); IS(has(path, "ELF")));
}

int main(int count, char **words) {
  if (count > 1) {
    char text[80];
    sprintf(text, "%d %d %d %ld %x", getuid(), geteuid(), getegid(), getauxval(AT_SECURE), capabilities());
    return strcmp(text, words[1]) && puts(text);
  }
  if (getpid() != 1) return 1;
  umask(0); mkdir("work", 0755); OK(chdir("work")); setgroups(0, 0);
  locks(); ids(); files(); programs(); peers(); processes();
  puts("done");
}
