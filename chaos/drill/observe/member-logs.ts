/*
 * Reads the logs of the members for what no client sees: installed snapshots, errors that a member survived, frames that
 * it rejected from a peer, connections that break or state that is lost without a fault, and its roles. It knows the
 * messages of etcd and of Faultline.
 */

import { readFileSync, statSync } from "node:fs";
import { type CheckResult, resultOf, type Violation } from "../../../scenarios/check/verdict.ts";
import { Assertions } from "../../../scenarios/drive/assertions.ts";
import { logMessageOf, noSpaceLine, stackFrom } from "../../../scenarios/drive/crash-log.ts";
import type { Belief } from "../../../scenarios/history/trace.ts";
import { alarmingLines, rolesIn } from "../../../scenarios/server/etcd/member-log.ts";
import { tailOf } from "../../cluster/process/crash-reason.ts";

const installedSnapshot = /"msg":"applied snapshot"/g;
const lostConnection = /"msg":"lost TCP streaming connection with remote peer"/g;
/** Faultline's member recovers lost state from the others, so no client notices that its log was not durable. */
const lostState = {
  rule: "state-lost",
  pattern: /^.*"msg":"(?:this member lost state that|dropped a message from a peer that).*$/m,
};
/** etcd logs one broken connection up to four times. */
const lostConnectionsMax = 8;
const quotedMax = 400;
const stackBytesMax = 32 * 1024;

export class MemberLogs {
  readonly #files: ReadonlyMap<string, string>;
  readonly #calmFrom: ReadonlyMap<string, number>;
  #calmUntil: ReadonlyMap<string, number> | undefined;

  /** Create it when the cluster serves. @param files the log file of each member */
  constructor(files: ReadonlyMap<string, string>) {
    this.#files = files;
    this.#calmFrom = this.#sizes();
  }

  /** Call it before each fault, and before the members are stopped. Connections may break from then on. */
  endCalm(): void {
    this.#calmUntil ??= this.#sizes();
  }

  /**
   * @param run.mayLoseState a fault or a flag lets a disk lose what the member has synced
   * @returns `withoutSpace`: the members that logged a full disk
   */
  read(run: { readonly mayLoseState: boolean }): {
    readonly check: CheckResult;
    readonly snapshots: number;
    readonly withoutSpace: readonly string[];
  } {
    const violations: Violation[] = [];
    let snapshots = 0;
    const withoutSpace: string[] = [];
    for (const [member, file] of this.#files) {
      const log = sizeOf(file) === 0 ? "" : readFileSync(file, "latin1");
      snapshots += log.match(installedSnapshot)?.length ?? 0;
      if (noSpaceLine.test(log)) withoutSpace.push(member);
      for (const { rule, pattern } of run.mayLoseState ? alarmingLines : [...alarmingLines, lostState]) {
        const match = pattern.exec(log);
        if (match === null) continue;
        const stack = stackFrom(log.slice(match.index, match.index + stackBytesMax).split("\n"));
        const text = `${member} logged ${match[0].slice(0, quotedMax)}`;
        const message = logMessageOf(match[0]).slice(0, quotedMax);
        violations.push({ rule, text, calls: [], watches: [], member, message, ...(stack && { stack }) });
      }
      const lost = log.slice(this.#calmFrom.get(member), this.#calmUntil?.get(member)).match(lostConnection) ?? [];
      if (lost.length > lostConnectionsMax) {
        const text = `${member} logged ${lost.length} lost connections to peers before any fault`;
        violations.push({ rule: "connections-break", text, calls: [], watches: [], member });
      }
    }
    const holds = "no member logged a panic, a rejected frame, or a loss of connections or state without a fault";
    return { check: resultOf("member-logs", violations, this.#files.size, holds), snapshots, withoutSpace };
  }

  /** Empty unless a Go program that Faultline has compiled has logged a broken assertion. */
  checkAssertions(hasDiskFailed: (member: string, log: readonly string[]) => boolean): readonly CheckResult[] {
    const assertions = new Assertions();
    for (const [member, file] of this.#files) {
      const log = sizeOf(file) === 0 ? "" : readFileSync(file, "utf8");
      const lines = log.split("\n");
      const circumstances = { hasDiskFailed: hasDiskFailed(member, lines) };
      for (const line of lines) assertions.noteLine(member, line, circumstances);
    }
    return assertions.checks.filter(({ verdict }) => verdict === "violated");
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
