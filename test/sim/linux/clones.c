// Prints what a child of clone(2) shares with its parent, and how its end is reported.
#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <sys/personality.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#define SHOW(value) ({ errno = 0; long result = value; printf("%s: %ld %d\n", #value, result, errno); })

static char stack[1 << 16];
static volatile int last_signal;
static void note(int signal) { last_signal = signal; }

static int change(void *executes) {
  umask(077);
  dup3(1, 50, O_CLOEXEC);
  signal(SIGUSR2, note);
  return executes ? execl("/bin/true", "true", NULL) : 0;
}

static int start(int flags, long executes) { return clone(change, stack + sizeof stack, flags, (void *)executes); }

int main(void) {
  signal(SIGCHLD, note);
  signal(SIGUSR1, note);
  umask(022);
  int all[] = {SIGCHLD, CLONE_FS | SIGUSR1, CLONE_FILES, CLONE_VM | CLONE_SIGHAND | SIGCHLD};
  for (int each = 0; each < 8; each++) {
    last_signal = 0;
    int child = start(all[each / 2] | CLONE_VFORK, each % 2);
    SHOW(waitid(P_PID, child, 0, WEXITED | WNOWAIT | __WALL));
    SHOW(waitpid(child, 0, 0) == child);
    SHOW(waitpid(child, 0, __WCLONE) == child);
    SHOW(last_signal);
    SHOW(umask(022));
    SHOW(close(50));
    SHOW(signal(SIGUSR2, SIG_DFL) == note);
  }
  SHOW(start(CLONE_SIGHAND, 0));
  SHOW(start(CLONE_VM | CLONE_THREAD, 0));
  if (fork() == 0) _exit(start(CLONE_PARENT | CLONE_VFORK, 0) < 0);
  for (int each = 0; each < 3; each++) SHOW(wait(0) > 0);
  // Each container allows this value.
  personality(UNAME26);
  SHOW(personality(0xffffffff));
}
