/*
 * Reads the log files of the members. Of etcd and of Faultline's member, it also knows the messages for installed snapshots,
 * broken connections and roles.
 */

import { readFileSync, statSync } from "node:fs";
import type { Belief } from "../../../scenarios/history/trace.ts";
import type { Later } from "../../../scenarios/later.ts";
import { noSpaceLine } from "../../../scenarios/run/logs/crash-log.ts";
import type { NodeLogs } from "../../../scenarios/run/logs/node-logs.ts";
import { alarmIn, rolesIn } from "../../../scenarios/targets/etcd/member-log.ts";
import { tailOf } from "../../cluster/process/crash-reason.ts";

const installedSnapshot = /"msg":"applied snapshot"/g;
const lostConnection = /"msg":"lost TCP streaming connection with remote peer"/g;
/** etcd logs one broken connection up to four times. */
const lostConnectionsMax = 8;

/** The precision with which a drill knows when a line was written. */
const markEveryMs = 1_000;

interface LoggedRun {
  /** The members log as etcd does. */
  readonly isEtcd: boolean;
  /** The members whose disks may have lost synced data until that time. */
  mayHaveLostState(atMs: number): readonly string[];
  hasDiskFailed(member: string, log: readonly string[]): boolean;
}

export class MemberLogs {
  readonly #files: ReadonlyMap<string, string>;
  readonly #calmFrom: ReadonlyMap<string, number>;
  #calmUntil: { readonly atMs: number; readonly sizes: ReadonlyMap<string, number> } | undefined;
  /** By member: where the log of each later process begins. */
  readonly #starts = new Map<string, number[]>();
  readonly #marks: { readonly atMs: number; readonly sizes: ReadonlyMap<string, number> }[] = [];

  /** Create it when the cluster serves. @param files the log file of each member */
  constructor(files: ReadonlyMap<string, string>) {
    this.#files = files;
    this.#calmFrom = this.#sizes();
  }

  /** Call it before each fault, and before the members are stopped. Connections may break from then on. */
  endCalm(atMs: number): void {
    this.#calmUntil ??= { atMs, sizes: this.#sizes() };
  }

  /** Notes the sizes of the logs periodically, so that each error can be compared with the periods of the faults. */
  followTime(nowMs: () => number, later: Later): void {
    this.#marks.push({ atMs: nowMs(), sizes: this.#sizes() });
    later(markEveryMs, () => this.followTime(nowMs, later));
  }

  /** Call it at each start of a process. */
  started(member: string): void {
    this.#starts.set(member, [...(this.#starts.get(member) ?? []), sizeOf(this.#files.get(member) ?? "")]);
  }

  /** Passes all lines on. Returns the number of installed snapshots, and the members that logged a full disk. */
  readInto(logs: NodeLogs, run: LoggedRun): { readonly snapshots: number; readonly withoutSpace: readonly string[] } {
    let snapshots = 0;
    const withoutSpace: string[] = [];
    const members = [...this.#files].map(([member, file]) => this.#logOf(member, file));
    // An early error of one member is routine at all of them, so the early lines of all members come first.
    for (const { ofStart, calm } of members) {
      for (const line of ofStart.split("\n")) logs.loggedBy(0, line);
      if (this.#calmUntil) for (const line of calm.split("\n")) logs.loggedBy(this.#calmUntil.atMs, line);
    }
    for (const { member, bytes, calm } of members) {
      const log = bytes.toString();
      snapshots += log.match(installedSnapshot)?.length ?? 0;
      if (noSpaceLine.test(log)) withoutSpace.push(member);
      const hasDiskFailed = run.hasDiskFailed(member, log.split("\n"));
      const starts = [0, ...(this.#starts.get(member) ?? [])];
      for (const [incarnation, from] of starts.entries()) {
        logs.started(member);
        for (const { line, during } of this.#linesOf(member, bytes.subarray(0, starts[incarnation + 1]), from)) {
          logs.read(member, line, { hasDiskFailed, during });
          const alarm = run.isEtcd ? alarmIn(member, line, () => run.mayHaveLostState(during.toMs)) : undefined;
          if (alarm !== undefined) logs.note(alarm);
        }
      }
      const lost = run.isEtcd ? (calm.match(lostConnection)?.length ?? 0) : 0;
      const text = `${member} logged ${lost} lost connections to peers before any fault`;
      if (lost > lostConnectionsMax) logs.note({ rule: "connections-break", text, calls: [], watches: [], member });
    }
    return { snapshots, withoutSpace };
  }

  /** Yields the lines from that offset on, each with the period in which it was written. */
  *#linesOf(member: string, bytes: Buffer, from: number) {
    const marks = this.#marks;
    for (let [start, next] = [from, 0]; start <= bytes.length;) {
      const found = bytes.indexOf("\n", start);
      const end = found < 0 ? bytes.length : found;
      while ((marks[next]?.sizes.get(member) ?? Infinity) < end) next += 1;
      const during = { fromMs: marks[next - 1]?.atMs ?? 0, toMs: marks[next]?.atMs ?? Infinity };
      yield { line: bytes.toString("utf8", start, end), during };
      start = end + 1;
    }
  }

  #logOf(member: string, file: string) {
    const bytes = sizeOf(file) === 0 ? Buffer.alloc(0) : readFileSync(file);
    const ofStart = bytes.toString("utf8", 0, this.#calmFrom.get(member));
    const calm = bytes.toString("utf8", this.#calmFrom.get(member), this.#calmUntil?.sizes.get(member));
    return { member, bytes, ofStart, calm };
  }

  #sizes(): ReadonlyMap<string, number> {
    return new Map([...this.#files].map(([member, file]) => [member, sizeOf(file)]));
  }
}

/** Longer than the words of a role, so that a line which was only partly written is read again. */
const overlapBytes = 100;

/** Follows the role that the Raft library of one member logs. */
export class LoggedRole {
  readonly #file: string;
  /** Where the running process began to write, and how far it was read. */
  #from = 0;
  #readUntil = 0;
  #belief: Belief | undefined;

  constructor(file: string) {
    this.#file = file;
  }

  /** Returns undefined if the running process has logged no role of that member. */
  read(memberId: bigint): Belief | undefined {
    const size = sizeOf(this.#file);
    if (size === this.#readUntil) return this.#belief;
    const text = tailOf(this.#file, Math.max(this.#from, this.#readUntil - overlapBytes), Number.POSITIVE_INFINITY);
    this.#readUntil = size;
    this.#belief = rolesIn(text).findLast((logged) => logged.memberId === memberId)?.belief ?? this.#belief;
    return this.#belief;
  }

  /** Call it when the process has ended. */
  forget(): void {
    this.#from = sizeOf(this.#file);
    this.#readUntil = this.#from;
    this.#belief = undefined;
  }
}

/** A member that was never started has no log. */
const sizeOf = (file: string): number => statSync(file, { throwIfNoEntry: false })?.size ?? 0;
