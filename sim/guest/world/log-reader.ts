/*
 * Reads the logs of the members for what no client sees: crashes, errors that a member survived, and the steps that its
 * code has reached.
 */
import { type CheckResult, resultOf, type Violation } from "../../../scenarios/check/verdict.ts";
import {
  alarmingLines,
  crashReasonIn,
  crashViolation,
  logMessageOf,
  shortened,
} from "../../../scenarios/drive/member-log.ts";
import { heapBytesMax, mappingBytes } from "../host/instance.ts";
import type { Exit } from "./node.ts";
import type { TraceRecorder } from "./trace-recorder.ts";

const stackLinesMax = 40;
/** The steps of a member that often explain a failure. */
const notableMessage = /snapshot|compact|defrag|consistent index/i;

/** The peer URL of the member whose removal this line reports. */
export const removedPeerIn = (line: string): string | undefined =>
  /"msg":"removed member".*"removed-remote-peer-urls":\["([^"]+)"/.exec(line)?.[1];

export class LogReader {
  /** The places in etcd's code that have logged a line, as feedback for the search. */
  readonly reached = new Set<string>();
  readonly #nowMs: () => number;
  readonly #trace: TraceRecorder | undefined;
  readonly #crashes: Violation[] = [];
  /** The first violation of each member and rule. */
  readonly #alarms = new Map<string, Violation>();

  constructor(nowMs: () => number, trace: TraceRecorder | undefined) {
    this.#nowMs = nowMs;
    this.#trace = trace;
  }

  read(member: string, line: string): void {
    const caller = /"caller":"([^"]+)"/.exec(line)?.[1];
    if (caller !== undefined) this.reached.add(caller);
    for (const { rule, pattern } of alarmingLines) {
      if (pattern.test(line)) this.#noteAlarm(member, rule, `${member} logged ${shortened(line)}`);
    }
    if (this.#trace === undefined) return;
    const label = logMessageOf(line);
    const isNotable = caller !== undefined && notableMessage.test(label) && !label.startsWith("starting");
    this.#trace.note({ lane: member, text: line, label, isLog: true, ...(!isNotable && { isRoutine: true }) });
  }

  noteMalformed(member: string, problem: string): void {
    this.#noteAlarm(member, "response-malformed", `${member}: ${problem}`);
  }

  /** The limit of the simulation that has ended the process, if there is one. */
  limitOf(member: string, { lines }: Exit): string | undefined {
    const text = crashReasonIn(lines) ?? "";
    if (/^fatal error: (?:runtime: )?out of memory/.test(text)) {
      const stack = lines.slice(lines.indexOf(text)).slice(1, stackLinesMax).join("\n");
      return `${member} needs more than ${heapBytesMax >> 20} MiB of memory, or more than this machine has:${stack}`;
    }
    // Only a mapped file gets EFBIG from the host.
    return /file too large/i.test(text)
      ? `the database of ${member} needs more than ${mappingBytes >> 20} MiB: ${text}`
      : undefined;
  }

  noteCrash(member: string, { code, lines }: Exit): void {
    this.#crashes.push(crashViolation(member, { how: `exit code ${code}`, endedAtMs: this.#nowMs() }, lines));
  }

  hasCrashed(member: string): boolean {
    return this.#crashes.some((crash) => crash.member === member);
  }

  check(members: number): readonly CheckResult[] {
    const quiet = "no member logged a panic or a rejected frame, or sent a malformed response";
    return [
      resultOf("members-stay-up", this.#crashes, members, "no member's process ended by itself"),
      resultOf("member-logs", [...this.#alarms.values()], members, quiet),
    ];
  }

  #noteAlarm(member: string, rule: string, text: string): void {
    const key = `${member} ${rule}`;
    if (!this.#alarms.has(key)) this.#alarms.set(key, { rule, text, calls: [], watches: [], member });
  }
}
