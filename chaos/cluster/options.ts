/*
 * The options of `startCluster`, their checks and their defaults.
 */
import { checkRange, OptionError, refuseUnknownOptions } from "./cluster-error.ts";
import { placeFlagNames } from "./member-flags.ts";
import type { MemberProgram } from "./member-program.ts";
import { ownProgram } from "./own-program.ts";
import { etcdAt, findEtcd } from "./stock-etcd.ts";
import { checkUsers, type Users } from "./users.ts";

export interface ClusterOptions {
  /** From 1 to 9; default 1. The members are named m1, m2, … */
  readonly members?: number;
  /** Faultline's member (default), the installed stock etcd, or the etcd binary at a path. */
  readonly target?: "faultline" | "etcd" | { readonly binary: string };
  /** Uses TLS on every port and requires client certificates. */
  readonly tls?: boolean;
  /** Creates these users and enables authentication. It must include root. */
  readonly users?: Users;
  /** More flags of etcd, for all members or for each one. The position counts from 0. */
  readonly flags?: readonly string[] | ((name: string, position: number) => readonly string[]);
  /** Default 1,000, as in etcd. Heartbeats are ten times as frequent. */
  readonly electionTimeoutMs?: number;
  /** False connects the members directly, so their links cannot be broken. Default: true. */
  readonly linkFaults?: boolean;
  /** Time limit of the start, and of each later wait. Default 60,000. */
  readonly timeoutMs?: number;
  /** Aborts the start. */
  readonly signal?: AbortSignal;
}

export interface ClusterSettings {
  readonly program: MemberProgram;
  /** The further flags of each member, by its name. */
  readonly members: ReadonlyMap<string, readonly string[]>;
  readonly tls: boolean;
  readonly users: Users | undefined;
  readonly linkFaults: boolean;
  readonly timeoutMs: number;
}

const optionNames = "members target tls users flags electionTimeoutMs linkFaults timeoutMs signal".split(" ");

/** @throws OptionError */
export function settingsOf(options: ClusterOptions): ClusterSettings {
  refuseUnknownOptions("startCluster", options, optionNames);
  const { members = 1, tls = false, users, flags = [], electionTimeoutMs, linkFaults = true } = options;
  const { timeoutMs = 60_000 } = options;
  checkRange("members", members, [1, 9]);
  checkRange("electionTimeoutMs", electionTimeoutMs, [10, 50_000]);
  checkRange("timeoutMs", timeoutMs, [1, 2 ** 31 - 1]);
  if (users !== undefined) checkUsers(users);
  const common = [
    ...(electionTimeoutMs === undefined
      ? []
      : [`--election-timeout=${electionTimeoutMs}`, `--heartbeat-interval=${Math.floor(electionTimeoutMs / 10)}`]),
    // The passwords of a temporary cluster need no slow hash.
    ...(users === undefined ? [] : ["--bcrypt-cost=4"]),
  ];
  const names = Array.from({ length: members }, (_none, position) => `m${position + 1}`);
  const flagsOf = typeof flags === "function" ? flags : () => flags;
  return {
    program: programOf(options.target ?? "faultline"),
    members: new Map(names.map((name, position) => [name, [...common, ...checkedFlags(flagsOf(name, position))]])),
    tls,
    users,
    linkFaults,
    timeoutMs,
  };
}

function programOf(target: NonNullable<ClusterOptions["target"]>): MemberProgram {
  if (target === "faultline") return ownProgram;
  if (target === "etcd") return etcdAt(findEtcd());
  if (typeof target.binary === "string") return etcdAt(findEtcd(target.binary));
  throw new OptionError(`target ${JSON.stringify(target)} is unknown; use "faultline", "etcd" or { binary: PATH }`);
}

function checkedFlags(flags: readonly string[]): readonly string[] {
  if (!Array.isArray(flags)) throw new OptionError('flags must be a list, for example ["--max-txn-ops=256"]');
  const names = flags.map((flag) => /^--?([^=]+)/.exec(flag)?.[1]);
  const reserved = [...placeFlagNames, "config-file"].find((name) => names.includes(name));
  if (reserved === undefined) return flags;
  throw new OptionError(
    `--${reserved} cannot be set: a temporary cluster chooses the names, ports and directories of its members; remove the flag, or start each member by itself`,
  );
}
