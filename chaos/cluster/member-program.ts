/*
 * The interface of a program that takes etcd's flags. `own-program.ts` and `stock-etcd.ts` implement it.
 */
import type { Tested, Variables } from "../../scenarios/history/tested.ts";
import { hasSocketTable } from "./link/connection-owner.ts";
import type { Command } from "./link/links.ts";
import { type ProgramResult, runProgram } from "./process/run-program.ts";
import type { Environment } from "./programs.ts";

export interface MemberProgram {
  /** The value of `--target`. */
  readonly name: "faultline" | "etcd";
  /** It has Faultline's fault points, and the abilities and settings that their tables reserve for our member. */
  readonly isOwn: boolean;
  /** Each member can dial its peers through proxies of its own, which then know the sender of a connection. */
  readonly takesOwnProxies: boolean;
  /** A leader keeps the proposals that arrive while it transfers its leadership. */
  readonly keepsProposalsInTransfer: boolean;
  /** The time for which its shutdown may wait for each peer that does not answer. */
  readonly shutdownMsPerPeer: number;
  /** The releases to which a drill may upgrade or downgrade members. */
  readonly otherReleases: readonly StockEtcd[];
  /** The command that starts a member with these flags. */
  command(flags?: readonly string[]): Command;
  /** The environment of a member. */
  environment(): Environment;
  /** The variables that select it in a new shell. Empty if that shell finds it by itself. */
  selection(): Variables;
  /** The program and the tools that belong to it, by their usual names. */
  tools(): { readonly [name: string]: string | undefined };
  /** Its name in messages, such as "etcd 3.7.5". */
  title(): Promise<string>;
  /** Describes it for reports. */
  tested(flags?: readonly string[]): Promise<Tested>;
  /** Its own release, and then the others. Empty if it has no releases. @throws ClusterError if a binary is no etcd */
  releases(): Promise<readonly Release[]>;
  /** Whether it was built with gofail. */
  hasFailpoints(): Promise<boolean>;
}

export interface StockEtcd extends MemberProgram {
  readonly binary: string;
}

export interface Release {
  readonly program: StockEtcd;
  /** For example 3.5.17. */
  readonly version: string;
}

/** Why proxies cannot break the links of this program, or of any other server; undefined if they can. */
export const whyNoLinkFaults = (program: MemberProgram | undefined): string | undefined =>
  program?.takesOwnProxies || hasSocketTable()
    ? undefined
    : "this system has no /proc/net/tcp, which shows the sender of a connection of a stock etcd";

/** Ends a program that ignores --version. */
const answerWithinMs = 10_000;

/** Runs the program with these flags and `--version`. */
export function askVersion(program: MemberProgram, ...flags: readonly string[]): Promise<ProgramResult> {
  const { command, args } = program.command([...flags, "--version"]);
  return runProgram([command, ...args], { env: program.environment(), signal: AbortSignal.timeout(answerWithinMs) });
}
