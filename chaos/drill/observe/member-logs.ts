/*
 * Reads the logs of the members for what no client sees: installed snapshots, errors that a member survived, frames that
 * it rejected from a peer, and connections that break without a fault. It knows the messages of etcd and of Faultline.
 */
import { readFileSync, statSync } from "node:fs";
import { type CheckResult, resultOf, type Violation } from "../../../scenarios/check/verdict.ts";

const installedSnapshot = /"msg":"applied snapshot"/g;
const lostConnection = /"msg":"lost TCP streaming connection with remote peer"/g;
/** A panic that ends the process is found by the check members-stay-up. */
const alarmingLines = [
  { rule: "survived-panic", pattern: /^.*(?:"msg":"unexpected error"|http2?: panic serving).*$/m },
  {
    rule: "peer-frame-rejected",
    pattern:
      /^.*"msg":"(?:closed connection from a peer"(?!.*permanently removed)|failed to unmarshal Raft message).*$/m,
  },
] as const;
/** etcd logs one broken connection up to four times. */
const lostConnectionsMax = 8;
const quotedMax = 400;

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

  read(): { readonly check: CheckResult; readonly snapshots: number } {
    const violations: Violation[] = [];
    const report = (rule: string, text: string) => violations.push({ rule, text, calls: [], watches: [] });
    let snapshots = 0;
    for (const [member, file] of this.#files) {
      const log = sizeOf(file) === 0 ? "" : readFileSync(file, "latin1");
      snapshots += log.match(installedSnapshot)?.length ?? 0;
      for (const { rule, pattern } of alarmingLines) {
        const line = pattern.exec(log)?.[0];
        if (line !== undefined) report(rule, `${member} logged ${line.slice(0, quotedMax)}`);
      }
      const lost = log.slice(this.#calmFrom.get(member), this.#calmUntil?.get(member)).match(lostConnection) ?? [];
      if (lost.length > lostConnectionsMax) {
        report("connections-break", `${member} logged ${lost.length} lost connections to peers before any fault`);
      }
    }
    const holds = "no member logged a panic, a rejected frame, or connections that break without a fault";
    return { check: resultOf("member-logs", violations, this.#files.size, holds), snapshots };
  }

  #sizes(): ReadonlyMap<string, number> {
    return new Map([...this.#files].map(([member, file]) => [member, sizeOf(file)]));
  }
}

/** A member that was never started has no log. */
const sizeOf = (file: string): number => statSync(file, { throwIfNoEntry: false })?.size ?? 0;
