/*
 * A failed request excuses only what a command prints after it. A driver may report wrong data, and then lose the request
 * of its clean-up. But it may also print its progress, and then fail in silence. Only a run without faults tells the two apart.
 */

import type { Violation } from "../../../check/verdict.ts";
import { identityOf, printable } from "../../../history/logs/identity.ts";
import { doubtOf, type Untested } from "../../../verdict/untested.ts";
import { hasAnswer, type LoggedRequest } from "../requests/requests.ts";
import type { Printed } from "./command.ts";

/** The last line of an interrupted command that no failed request explains. */
export interface EarlyReport {
  readonly command: string;
  readonly line: string;
  /** Absent: its words or a later line leave open whether it reports wrong data. */
  readonly violation?: Violation | undefined;
}

/** The pieces of output that follow the first fault, but no request that is failing or has just failed. */
export function unexcusedAmong(pieces: readonly Printed[], log: readonly LoggedRequest[], faultMs: number): Printed[] {
  const periods = [{ fromMs: -Infinity, failedMs: faultMs, toMs: faultMs }];
  for (const request of log) {
    const open = periods.findLast(({ toMs }) => toMs === Infinity);
    if (hasAnswer(request)) {
      if (open !== undefined && request.fromMs >= open.failedMs) open.toMs = request.toMs;
    } else if (open !== undefined) open.failedMs = Math.max(open.failedMs, request.toMs);
    else periods.push({ fromMs: request.fromMs, failedMs: request.toMs, toMs: Infinity });
  }
  return pieces.filter(({ atMs }) => !periods.some(({ fromMs, toMs }) => fromMs <= atMs && atMs < toMs));
}

/** @param usualLines all that the commands print without faults */
export function judgeEarlyReports(
  reports: readonly EarlyReport[],
  usualLines: readonly string[],
): { readonly violation: Violation | undefined; readonly doubts: readonly Untested[] } {
  const usual = new Set(usualLines.map((line) => identityOf(line.trim())));
  const unusual = reports.filter(({ line }) => !usual.has(identityOf(line)));
  const reason =
    'it prints this line only in runs with faults, and before any request has failed, so the line may report wrong data; let it exit with 75 when it gives up, and print "assertion failed" for wrong data';
  return {
    violation: unusual.find(({ violation }) => violation)?.violation,
    doubts: unusual.flatMap(({ command, line, violation }) =>
      violation ? [] : doubtOf(`${command}: ${printable(identityOf(line))}`, reason),
    ),
  };
}
