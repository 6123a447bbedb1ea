/*
 * Describes arm64. Source: the Arm ABI for AArch64, and arch/arm64 of Linux.
 */
import type { Processor } from "../contract/processor.ts";
import { code } from "./code.ts";
import { effectOf } from "./effects.ts";
import { reg, registers, saved, vectorBytes } from "./registers.ts";

const callNames = `
io_setup io_destroy io_submit io_cancel io_getevents setxattr lsetxattr fsetxattr getxattr lgetxattr fgetxattr
listxattr llistxattr flistxattr removexattr lremovexattr fremovexattr getcwd lookup_dcookie eventfd2 epoll_create1
epoll_ctl epoll_pwait dup dup3 fcntl inotify_init1 inotify_add_watch inotify_rm_watch ioctl ioprio_set ioprio_get flock
mknodat mkdirat unlinkat symlinkat linkat renameat umount2 mount pivot_root nfsservctl statfs fstatfs truncate
ftruncate fallocate faccessat chdir fchdir chroot fchmod fchmodat fchownat fchown openat close vhangup pipe2 quotactl
getdents64 lseek read write readv writev pread64 pwrite64 preadv pwritev sendfile pselect6 ppoll signalfd4 vmsplice
splice tee readlinkat newfstatat fstat sync fsync fdatasync sync_file_range timerfd_create timerfd_settime
timerfd_gettime utimensat acct capget capset personality exit exit_group waitid set_tid_address unshare futex
set_robust_list get_robust_list nanosleep getitimer setitimer kexec_load init_module delete_module timer_create
timer_gettime timer_getoverrun timer_settime timer_delete clock_settime clock_gettime clock_getres clock_nanosleep
syslog ptrace sched_setparam sched_setscheduler sched_getscheduler sched_getparam sched_setaffinity sched_getaffinity
sched_yield sched_get_priority_max sched_get_priority_min sched_rr_get_interval restart_syscall kill tkill tgkill
sigaltstack rt_sigsuspend rt_sigaction rt_sigprocmask rt_sigpending rt_sigtimedwait rt_sigqueueinfo rt_sigreturn
setpriority getpriority reboot setregid setgid setreuid setuid setresuid getresuid setresgid getresgid setfsuid
setfsgid times setpgid getpgid getsid setsid getgroups setgroups uname sethostname setdomainname getrlimit setrlimit
getrusage umask prctl getcpu gettimeofday settimeofday adjtimex getpid getppid getuid geteuid getgid getegid gettid
sysinfo mq_open mq_unlink mq_timedsend mq_timedreceive mq_notify mq_getsetattr msgget msgctl msgrcv msgsnd semget
semctl semtimedop semop shmget shmctl shmat shmdt socket socketpair bind listen accept connect getsockname getpeername
sendto recvfrom setsockopt getsockopt shutdown sendmsg recvmsg readahead brk munmap mremap add_key request_key keyctl
clone execve mmap fadvise64 swapon swapoff mprotect msync mlock munlock mlockall munlockall mincore madvise
remap_file_pages mbind get_mempolicy set_mempolicy migrate_pages move_pages rt_tgsigqueueinfo perf_event_open accept4
recvmmsg - - - - - - - - - - - - - - - - wait4 prlimit64 fanotify_init fanotify_mark name_to_handle_at
open_by_handle_at clock_adjtime syncfs setns sendmmsg process_vm_readv process_vm_writev kcmp finit_module
sched_setattr sched_getattr renameat2 seccomp getrandom memfd_create bpf execveat userfaultfd membarrier mlock2
copy_file_range preadv2 pwritev2 pkey_mprotect pkey_alloc pkey_free statx io_pgetevents rseq
kexec_file_load`;

/**
 * The bits of AT_HWCAP that a guest sees. Libraries learn the features only from there, so they use neither RNDR, SVE,
 * BTI, memory tags nor the register of the model. Without `atomics`, locks would use ldxr and stxr: see `effects.ts`.
 */
const featureBits = { fp: 0, asimd: 1, aes: 3, pmull: 4, sha1: 5, sha2: 6, crc32: 7, atomics: 8 };
const features = Object.keys(featureBits);
const signalStackBytesMin = 5_120;

/** The implementer 0 is reserved for software, so no runtime tunes its code for it. */
const cpuInfo = (): string =>
  `processor\t: 0\nBogoMIPS\t: 2000.00\nFeatures\t: ${features.join(" ")}\nCPU implementer\t: 0x00\n` +
  "CPU architecture: 8\nCPU variant\t: 0x0\nCPU part\t: 0x000\nCPU revision\t: 0\n\n";

/** A kernel before 6.12 cannot trap the readings of cntvct_el0. */
export const arm64: Processor = {
  names: { text: "arm64", node: "arm64", image: "arm64", linux: "aarch64", elf: 183 },
  requirements: { linux: [6, 12], addressBits: 48, features },
  identity: {
    facts: [16, Object.values(featureBits).reduce((all, bit) => all | (1 << bit), 0), 26, 0, 51, signalStackBytesMin],
    variables: {},
    cpuInfo,
  },
  calls: { names: callNames, cloneArguments: (threadPointer, childIdAt) => [childIdAt, threadPointer] },
  layouts: {
    programsBelow: 0xac00_0000_0000,
    status: { sizeBytes: 128, links: 20, mode: 16, owner: 24, deviceNumber: 32 },
    openFlags: { direct: 0o200000, directory: 0o40000, noFollow: 0o100000, largeFile: 0o400000 },
    lowMappingFlag: 0,
    epollEventBytes: 16,
    semaphoreTimesBytes: 16,
    signalStackBytesMin,
  },
  registers,
  code,
  instructions: {
    bytesMax: 4,
    effectOf,
    registerCount: 32,
    flagBits: [28, 31, 30, undefined, 29],
    vectorRows: [0],
    furtherRegisters: (extended) => extended.subarray(vectorBytes, vectorBytes + 8),
    randomTraps: undefined,
  },
  stacks: {
    register: { frame: reg.frame, stack: reg.sp, instruction: reg.pc, link: reg.link },
    // bl and blr.
    endsWithCall: /(?:9[4-7]|3fd6)$/,
    signalReturnCode: /^681180d2010000d4/,
    signalFrame: {
      entryOffset: 0,
      anchor: { register: reg.frame, offset: saved.record },
      signalOffset: 0,
      sizeBytes: saved.vectors,
    },
  },
};
