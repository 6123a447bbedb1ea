/*
 * The calls that always fail. Each of them also fails like this for an ordinary user on some Linux that is in wide use, so
 * portable programs do without it.
 */
import { type Calls, each } from "../kernel/caller.ts";
import { E } from "../ptrace/errors.ts";

/** They need a privilege, or Docker's default filter refuses them. */
const forbidden = `
  acct add_key bpf clock_settime delete_module fanotify_init finit_module fsconfig fsmount fsopen fspick
  get_mempolicy init_module io_uring_enter io_uring_register io_uring_setup ioperm iopl kcmp kexec_file_load kexec_load
  keyctl lookup_dcookie mbind migrate_pages mount mount_setattr move_mount move_pages open_by_handle_at open_tree
  perf_event_open pidfd_getfd pivot_root process_madvise process_vm_readv process_vm_writev quotactl quotactl_fd
  reboot request_key set_mempolicy set_mempolicy_home_node setdomainname sethostname setns settimeofday swapoff
  swapon sysfs syslog umount2 unshare uselib userfaultfd ustat vhangup
  _sysctl afs_syscall create_module get_kernel_syms getpmsg nfsservctl putpmsg query_module security tuxcall vserver`;

/** An older kernel lacks them, or one that was built without them. rseq would show the real core. */
const absent = `
  cachestat clone3 epoll_ctl_old epoll_wait_old fanotify_mark futex_requeue futex_wait futex_waitv futex_wake
  get_thread_area landlock_add_rule landlock_create_ruleset landlock_restrict_self listmount lsm_get_self_attr
  lsm_list_modules lsm_set_self_attr map_shadow_stack memfd_secret modify_ldt mq_getsetattr mq_notify mq_open
  mq_timedreceive mq_timedsend mq_unlink name_to_handle_at openat2 pidfd_open pidfd_send_signal process_mrelease rseq
  seccomp set_thread_area statmount`;

/** The handlers, by the names of their calls. */
export const refusedCalls: Calls = { ...each(forbidden, () => E.PERM), ...each(absent, () => E.NOSYS) };
