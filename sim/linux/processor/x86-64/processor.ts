/*
 * Describes x86-64. Source: the System V ABI for AMD64, and arch/x86 of Linux.
 */
import type { Processor } from "../contract/processor.ts";
import { code } from "./code.ts";
import { decode, instructionBytesMax } from "./decoder.ts";
import { effectOf } from "./effects.ts";
import { processorFlags } from "./features.ts";
import { randomTraps } from "./random-traps.ts";
import { context, registers } from "./registers.ts";

const callNames = `
read write open close stat fstat lstat poll lseek mmap mprotect munmap brk rt_sigaction rt_sigprocmask rt_sigreturn
ioctl pread64 pwrite64 readv writev access pipe select sched_yield mremap msync mincore madvise shmget shmat shmctl dup
dup2 pause nanosleep getitimer alarm setitimer getpid sendfile socket connect accept sendto recvfrom sendmsg recvmsg
shutdown bind listen getsockname getpeername socketpair setsockopt getsockopt clone fork vfork execve exit wait4 kill
uname semget semop semctl shmdt msgget msgsnd msgrcv msgctl fcntl flock fsync fdatasync truncate ftruncate getdents
getcwd chdir fchdir rename mkdir rmdir creat link unlink symlink readlink chmod fchmod chown fchown lchown umask
gettimeofday getrlimit getrusage sysinfo times ptrace getuid syslog getgid setuid setgid geteuid getegid setpgid
getppid getpgrp setsid setreuid setregid getgroups setgroups setresuid getresuid setresgid getresgid getpgid setfsuid
setfsgid getsid capget capset rt_sigpending rt_sigtimedwait rt_sigqueueinfo rt_sigsuspend sigaltstack utime mknod
uselib personality ustat statfs fstatfs sysfs getpriority setpriority sched_setparam sched_getparam sched_setscheduler
sched_getscheduler sched_get_priority_max sched_get_priority_min sched_rr_get_interval mlock munlock mlockall
munlockall vhangup modify_ldt pivot_root _sysctl prctl arch_prctl adjtimex setrlimit chroot sync acct settimeofday
mount umount2 swapon swapoff reboot sethostname setdomainname iopl ioperm create_module init_module delete_module
get_kernel_syms query_module quotactl nfsservctl getpmsg putpmsg afs_syscall tuxcall security gettid readahead setxattr
lsetxattr fsetxattr getxattr lgetxattr fgetxattr listxattr llistxattr flistxattr removexattr lremovexattr fremovexattr
tkill time futex sched_setaffinity sched_getaffinity set_thread_area io_setup io_destroy io_getevents io_submit
io_cancel get_thread_area lookup_dcookie epoll_create epoll_ctl_old epoll_wait_old remap_file_pages getdents64
set_tid_address restart_syscall semtimedop fadvise64 timer_create timer_settime timer_gettime timer_getoverrun
timer_delete clock_settime clock_gettime clock_getres clock_nanosleep exit_group epoll_wait epoll_ctl tgkill utimes
vserver mbind set_mempolicy get_mempolicy mq_open mq_unlink mq_timedsend mq_timedreceive mq_notify mq_getsetattr
kexec_load waitid add_key request_key keyctl ioprio_set ioprio_get inotify_init inotify_add_watch inotify_rm_watch
migrate_pages openat mkdirat mknodat fchownat futimesat newfstatat unlinkat renameat linkat symlinkat readlinkat
fchmodat faccessat pselect6 ppoll unshare set_robust_list get_robust_list splice tee sync_file_range vmsplice
move_pages utimensat epoll_pwait signalfd timerfd_create eventfd fallocate timerfd_settime timerfd_gettime accept4
signalfd4 eventfd2 epoll_create1 dup3 pipe2 inotify_init1 preadv pwritev rt_tgsigqueueinfo perf_event_open recvmmsg
fanotify_init fanotify_mark prlimit64 name_to_handle_at open_by_handle_at clock_adjtime syncfs sendmmsg setns getcpu
process_vm_readv process_vm_writev kcmp finit_module sched_setattr sched_getattr renameat2 seccomp getrandom
memfd_create kexec_file_load bpf execveat userfaultfd membarrier mlock2 copy_file_range preadv2 pwritev2 pkey_mprotect
pkey_alloc pkey_free statx io_pgetevents rseq`;

/** The offsets in the area of XSAVE: the lower halves of the vector registers, their upper halves, and all later state. */
const saved = { lower: 160, upper: 576, later: 832 } as const;
/** The numbers of rbp, rsp and rip in DWARF. */
const register = { frame: 6, stack: 7, instruction: 16 } as const;

function cpuInfo(): string {
  const topology = "physical id\t: 0\nsiblings\t: 1\ncore id\t\t: 0\n";
  return `processor\t: 0\nmodel name\t: x86_64\ncpu MHz\t\t: 1000.000\n${topology}cpu cores\t: 1\nflags\t\t: ${processorFlags()}\n\n`;
}

/** Any model can run guests. */
export const x86: Processor = {
  names: { text: "x86-64", node: "x64", image: "amd64", linux: "x86_64", elf: 62 },
  requirements: { linux: undefined, addressBits: 47, features: [] },
  identity: {
    facts: [16, 0x078b_fbff, 26, 0, 51, 2_048],
    // The last one keeps OpenSSL from using rdrand.
    variables: {
      GLIBC_TUNABLES: "glibc.cpu.hwcaps=-AVX512F,-AVX512CD,-AVX512BW,-AVX512DQ,-AVX512VL,-RTM",
      GODEBUG: "cpu.avx512f=off,cpu.avx512bw=off,cpu.avx512vl=off",
      OPENSSL_ia32cap: "~0x4000000000000000:~0x40000",
    },
    cpuInfo,
  },
  calls: { names: callNames, cloneArguments: (childIdAt, threadPointer) => [childIdAt, threadPointer] },
  layouts: {
    programsBelow: 0x5680_0000_0000,
    status: { sizeBytes: 144, links: 16, mode: 24, owner: 28, deviceNumber: 40 },
    openFlags: { direct: 0o40000, directory: 0o200000, noFollow: 0o400000, largeFile: 0o100000 },
    lowMappingFlag: 0x40,
    epollEventBytes: 12,
    semaphoreTimesBytes: 32,
    signalStackBytesMin: 2_048,
  },
  registers,
  code,
  instructions: {
    bytesMax: instructionBytesMax,
    effectOf: (bytes, at) => decode(bytes, at, effectOf),
    registerCount: 16,
    flagBits: [11, 7, 6, 4, 0, 2, 10],
    vectorRows: [saved.lower, saved.upper],
    furtherRegisters: (extended) => Buffer.concat([extended.subarray(0, saved.lower), extended.subarray(saved.later)]),
    randomTraps,
  },
  stacks: {
    register,
    // A call of an address, or a call through a register or memory with up to five bytes of operands.
    endsWithCall: /(?:e8.{8}|ff[159d][0-7](?:..){0,5})$/,
    signalReturnCode: /^(?:48c7c0|b8)0f0000000f05/,
    signalFrame: {
      entryOffset: 8,
      anchor: { register: register.stack, offset: 0 },
      signalOffset: context.size,
      sizeBytes: context.size + 4,
    },
  },
};
