/*
 * How a runtime recognizes a process as one of its servers, for `init --nodes`.
 */
import type { Supervisor } from "../file/supervisor.ts";

export interface ScannedProcess {
  readonly pid: number;
  /** The unit whose cgroup it is in, without ".service". Empty outside one. */
  readonly unit: string;
  /** The text of /proc/PID/cgroup. */
  readonly cgroup: string;
}

/** Runs a script that only reads, as root. Returns each text that the script pipes into the shell function `answer`. */
export type Ask = (script: string) => Promise<string[]>;

/** A server that the keys of a nodes file can name. */
export interface Supervised {
  readonly supervisor: Supervisor;
  /** A further name under which the operator knows it. */
  readonly alias?: string;
  /** Why a drill would refuse it, with the remedy. */
  readonly problem?: string;
}

export type Recognition = Supervised | { readonly problem: string };

const ownCommands = "write the nodes file with your own commands, as in the manual's nodes-files.md";

/** @param place continues the words "etcd runs" */
export const unsupported = (place: string, remedy = ownCommands): Recognition => ({
  problem: `etcd runs ${place}; ${remedy}`,
});

/** Returns undefined for a process outside any container. */
export const containerIdOf = ({ cgroup }: ScannedProcess): string | undefined => /[\da-f]{64}/.exec(cgroup)?.[0];
