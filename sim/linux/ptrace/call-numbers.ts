/*
 * The names and the numbers of the system calls.
 */
import { assert } from "../../../core/index.ts";
import { processor, processors } from "../processor/current.ts";

const callsFrom424 = `
pidfd_send_signal io_uring_setup io_uring_enter io_uring_register open_tree move_mount fsopen fsconfig fsmount fspick
pidfd_open clone3 close_range openat2 pidfd_getfd faccessat2 process_madvise epoll_pwait2 mount_setattr quotactl_fd
landlock_create_ruleset landlock_add_rule landlock_restrict_self memfd_secret process_mrelease futex_waitv
set_mempolicy_home_node cachestat fchmodat2 map_shadow_stack futex_wake futex_wait futex_requeue statmount listmount
lsm_get_self_attr lsm_set_self_attr lsm_list_modules mseal`;

const numbered = (names: string, first: number) =>
  names
    .trim()
    .split(/\s+/)
    .map((name, position) => [name, first + position] as const)
    .filter(([name]) => name !== "-");
const callNumbers = new Map([...numbered(processor.calls.names, 0), ...numbered(callsFrom424, 424)]);
const callNames: string[] = [];
for (const [name, number] of callNumbers) callNames[number] = name;

/** The name of a system call, as strace prints it. */
export const callName = (number: number): string => callNames[number] ?? `the system call ${number}`;

/** @throws Error if this processor has no such call */
export function callNumber(name: string): number {
  const number = callNumbers.get(name);
  if (number === undefined) throw new Error(`Linux has no system call ${name}`);
  return number;
}

const namesOfAny = new Set(processors.flatMap(({ calls }) => calls.names.split(/\s+/)));

/** A newer processor lacks the calls that others have replaced, such as `open` and `fork`. */
export function hasCall(name: string): boolean {
  assert(callNumbers.has(name) || namesOfAny.has(name), "some processor has the call", name);
  return callNumbers.has(name);
}

/** The numbers of those calls that this processor has. Spaces separate the names. */
export const callNumbersOf = (names: string): readonly number[] => names.split(" ").filter(hasCall).map(callNumber);

/** AT_FDCWD, for real calls of openat(2). */
export const workingDirectory = -100;
