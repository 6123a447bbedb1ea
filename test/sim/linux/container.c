// Runs a command without capabilities, under a filter of seccomp that is as strict as that of a container.
// Usage: container ERRNO FURTHER_REFUSED_NUMBERS COMMAND... Without arguments, it makes calls that such a filter refuses.
#define _GNU_SOURCE
#include <errno.h>
#include <linux/capability.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <unistd.h>

// Docker refuses these without a capability, or some of their arguments.
static const int refused[] = {
    SYS_personality, SYS_io_uring_setup, SYS_io_uring_enter, SYS_userfaultfd, SYS_unshare, SYS_setns, SYS_mount,
    SYS_bpf, SYS_perf_event_open, SYS_keyctl, SYS_kcmp, SYS_get_mempolicy, SYS_mbind, SYS_pidfd_getfd, SYS_syslog,
};
static const int namespaces = 0x7e020000;

static struct sock_filter steps[100];
static unsigned short step_count;
#define STEP(...) steps[step_count++] = (struct sock_filter){__VA_ARGS__}

static void answer_if(int test, int value, int error) {
  STEP(BPF_JMP | test, 0, 1, value);
  STEP(BPF_RET, 0, 0, SECCOMP_RET_ERRNO | error);
}

#define SHOW(call) (errno = 0, call, printf("%s: %d\n", #call, errno))

static int make_calls(void) {
  for (int i = 0; i < sizeof refused / sizeof *refused; i++) SHOW(syscall(refused[i], 0, 0, 0, 0, 0));
  SHOW(syscall(SYS_clone3, 0, 0));
  SHOW(syscall(1000));
  char *page = mmap(0, 4096, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
  for (int rights = 3; rights >= 0; rights--) {
    SHOW(mprotect(page, 4096, rights));
    SHOW(syscall(SYS_getcwd, page, 100));
    SHOW(access(page, F_OK));
    SHOW(madvise(page, 4096, MADV_DONTNEED));
  }
  SHOW(munmap(page + 1, 4096));
  return 0;
}

int main(int count, char **words) {
  if (count == 1) return make_calls();
  int error = atoi(words[1]);
  STEP(BPF_LD | BPF_ABS, 0, 0, offsetof(struct seccomp_data, nr));
  answer_if(BPF_JEQ, SYS_clone3, ENOSYS);
  answer_if(BPF_JGT, SYS_epoll_pwait2, error);
  for (int i = 0; i < sizeof refused / sizeof *refused; i++) answer_if(BPF_JEQ, refused[i], error);
  for (char *rest = words[2]; *rest;) answer_if(BPF_JEQ, strtol(rest, &rest, 10), error);
  STEP(BPF_JMP | BPF_JEQ, 0, 3, SYS_clone);
  STEP(BPF_LD | BPF_ABS, 0, 0, offsetof(struct seccomp_data, args));
  answer_if(BPF_JSET, namespaces, error);
  STEP(BPF_RET, 0, 0, SECCOMP_RET_ALLOW);

  // Without new privileges, even root gets no capability back at an exec.
  struct __user_cap_data_struct none[2] = {0};
  if (!syscall(SYS_capset, &(struct __user_cap_header_struct){_LINUX_CAPABILITY_VERSION_3}, none) &&
      !prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) &&
      !prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &(struct sock_fprog){step_count, steps}))
    execv(words[3], words + 3);
  perror("container");
  return 1;
}
