/*
 * What differs between the programs that a simulated member of etcd can run.
 */

import type { Start } from "../../../linux/guest.ts";
import type { GuestProcess } from "../../../machine/process.ts";

/** One start of a member. */
export interface MemberCommand {
  readonly flags: readonly string[];
  readonly variables: ReadonlyMap<string, string>;
  /** Equal for all starts of one member in a run. */
  readonly seed: number;
}

/** Starts one program that takes etcd's flags. */
export interface Launcher {
  start(command: MemberCommand, start: Start): GuestProcess;
  /** Returns what the program prints on a machine of its own. The flags must make it end. */
  outputOf(flags: readonly string[]): string;
}
