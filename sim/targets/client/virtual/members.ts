/*
 * Simulated members, as a program in virtual time needs them. Their schedule advances in turn with the program's own.
 */
import type { ProgramCluster } from "../../../../scenarios/targets/client/program-cluster.ts";
import type { RunResult } from "../../../../scenarios/verdict/run-result.ts";

/** Times in microseconds count from `startMs`. */
export interface VirtualMembers extends ProgramCluster {
  /** The value of `nowMs` at which all members served. The history of the result counts from there. */
  readonly startMs: number;
  readonly nowUs: number;
  /** The time of their next event. */
  readonly nextUs: number;
  /** Why they cannot go on. */
  readonly problem: string | undefined;
  isPaused(member: number): boolean;
  /** Runs one event. If it has a result for a client, returns the function that passes it on. */
  step(): (() => void) | undefined;
  /** No event may be due before that time. */
  moveTo(timeUs: number): void;
  /** The member that a watchdog or a trap has interrupted, with the stack of its goroutine. */
  interrupted(): string | undefined;
  /** Heals the cluster, makes the final reads, and checks the history. */
  finish(): RunResult;
}
