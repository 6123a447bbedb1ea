/*
 * The versions of the simulated machine. A plan shows its bug only on the machine on which it was found, because one
 * more random number or one more microsecond changes the rest of a run. So a plan records the version, and the
 * simulator keeps the behaviour of each. A call that used to end the run needs no new version when it begins to work.
 */

/**
 * 1. The client of a store has a simple `fetch`.
 * 2. The client has Node's own `fetch`.
 * 3. Disks write pages back in any order, TCP has timeouts, a boot resets the monotonic clock, and the project has a
 *    fixed path. A guest also gets the variables of Antithesis' SDKs, and seeded values from the processor's generator.
 *    Links, disks and schedulers start a new random stream every 100 ms.
 * 4. A run goes on after the exit of a node, and ends when a node exceeds a budget. A thread that repeats a failed call
 *    sleeps as one that polls. A connection that a client has closed is reset at the first write to it. Stores get the
 *    check `final-writes`, and native ones also `leaks`. Folders get the check `history`.
 *    A service of a folder starts on its initialized files, and pauses longer after each equal end of its first start.
 *    A power loss follows ../disk/pieces.ts: sizes and renames can overtake their data, and attributes can be undone.
 *    Native programs have O_TMPFILE and extended attributes, and a store into a mapped hole needs a free block. A kill can
 *    end a write at a page border, readings of a clock in a row take longer, and a read of an eventfd wakes only writers.
 *    A pause holds back the send at which it begins. Services have points during outages, and commands at their requests.
 *    After a long outage in the rounds of a folder, the checks wait as long again.
 *    A service has a writable root, and the caches of its runtime get no points.
 * 5. Native members of etcd get stalls and the check `leaks`, and Faultline's also lost disks and the procedure `restore`.
 *    The reads of a running script have no points. Clients go on until a write follows the last repair.
 *    A failed lookup of a path counts as little towards polling as a reading of a clock.
 *    Native programs have pseudo-terminals, process titles, names for ::1, and files for routes, links and CPU features.
 *    Their devices have numbers, and /proc/net lists their sockets outside containers too. Processes have the file `smaps`.
 *    Containers publish their ports on the machine of the commands. All machines share the files of common mounts, and a
 *    volume inside another mount has the files of the image. A container obeys its key `restart`.
 *    The command of `faultline crash` has a writable view of the real files, in place of a copy of some.
 *    A dynamic loader reads 0 from the counter of the processor, and gets its random bytes when it has set up its thread.
 * 6. A plain call of `fetch` by the client of a store takes fewer promise jobs, and writes its body in the same tick.
 *    A node with `inProcess` loads each file as a module of its own, in place of one joined script.
 */
export type MachineVersion = 1 | 2 | 3 | 4 | 5 | 6;

/** The version of new plans, of drills, and of runs without a plan. */
export const newestMachine = 6 satisfies MachineVersion;

/** The fields of a plan that decide its version. */
export interface VersionedPlan {
  readonly machine?: MachineVersion;
  readonly store?: { readonly fetch?: "node" };
}

/** Returns the version on which a simulated plan has run. Plans of the versions 1 and 2 may lack the field `machine`. */
export function machineVersionOf({ machine, store }: VersionedPlan): MachineVersion {
  return machine ?? (store !== undefined && store.fetch === undefined ? 1 : 2);
}
