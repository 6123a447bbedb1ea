/*
 * Reads the logs of all nodes of a run, in any world and for any server. It finds what no client sees: broken assertions,
 * exceptions, and the errors that tell one halt from another.
 */

import { type CheckResult, findsHangs, type Violation } from "../../check/verdict.ts";
import { childCrashIn } from "../../history/logs/child-crashes.ts";
import { isOfNetwork, mayReportError, reportsError, saysNothing } from "../../history/logs/end-reason.ts";
import { ExceptionReader } from "../../history/logs/exception-reader.ts";
import { identityOf } from "../../history/logs/identity.ts";
import { isStackLine, logLineOf, plainLineOf } from "../../history/logs/lines.ts";
import { compareText } from "../../history/operations.ts";
import { conditions } from "../../workloads/conditions/conditions.ts";
import { assertionIn, isAssertionLine } from "../assertions.ts";
import type { NodeEvent } from "../events.ts";
import type { Circumstances } from "../excuses/evidence.ts";
import { shortened } from "./crash-log.ts";

/** Of each process. Earlier ones are forgotten. */
const errorsMax = 4;
/** The number of different errors for which a run records when they first appeared. */
const firstErrorsMax = 64;

type LoggedError = NonNullable<Violation["logged"]>[number];

/** What a node shows about a halt. */
interface HaltSigns {
  readonly logged: readonly LoggedError[];
  readonly blocked: readonly string[];
}

/** Returns the functions in which a node is blocked. Only the simulator knows them. */
type BlockedIn = (node: string) => readonly string[];

export class NodeLogs {
  /** Receives each line that is no assertion. */
  onLine: ((node: string, line: string) => void) | undefined;
  /** By node and process, because the line of one process may fall into the report of another. */
  readonly #readers = new Map<string, Map<number | undefined, ExceptionReader<Circumstances>>>();
  readonly #emit: (event: NodeEvent) => void;
  /** By node and identity: the last errors of its present process. */
  readonly #errors = new Map<string, Map<string, LoggedError>>();
  /** By identity: when a node first logged that error. */
  readonly #firstMs = new Map<string, number>();
  #keptSigns: ReadonlyMap<string, HaltSigns> | undefined;

  constructor(emit: (event: NodeEvent) => void) {
    this.#emit = emit;
  }

  /** Call it before the first line of each start. */
  started(node: string): void {
    this.#flush(node);
    this.#readers.set(node, new Map());
    this.#errors.set(node, new Map());
  }

  /** One of several processes of the node writes no more lines. */
  ended(node: string, processId: number | undefined): void {
    this.#readers.get(node)?.get(processId)?.flush();
    this.#readers.get(node)?.delete(processId);
  }

  /** Takes the lines of a node in order. Only the simulator knows their processes, and sees each of them end. */
  read(node: string, line: string, circumstances: Circumstances = {}, processId?: number): void {
    if (!this.#readers.has(node)) this.started(node);
    const reported = assertionIn(line);
    if (reported !== undefined) this.#emit({ type: "assertion", node, ...reported, ...circumstances });
    else if (!isAssertionLine(line)) {
      this.#readerOf(node, processId).read(line, circumstances);
      const signal = processId === undefined ? childCrashIn(line) : undefined;
      if (signal !== undefined)
        this.#emit({ type: "childCrash", node, signal, line: plainLineOf(line), ...circumstances });
      this.#readOwn(node, line, circumstances);
    }
  }

  /** Records that a node had logged this line by `atMs`. A drill calls it before `read`, because its lines have no times. */
  loggedBy(atMs: number, line: string): void {
    const entry = errorIn(line);
    if (entry !== undefined) this.#noteFirst(identityOf(entry.message), atMs);
  }

  /** Emits an alarm that only one kind of server knows. */
  note(violation: Violation): void {
    this.#emit({ type: "alarm", violation });
  }

  /** Emits the events that further lines could still have changed. Call it after the last line. */
  close(): void {
    for (const node of this.#readers.keys()) this.#flush(node);
  }

  /**
   * Saves the present errors and blocked functions for `explainHalts`. The search for leaks repeats the faults of a plan,
   * and the errors that they cause say nothing about an earlier violation.
   */
  keepSigns(blockedIn: BlockedIn): void {
    this.#keptSigns = this.#signsNow(blockedIn);
  }

  /**
   * Adds to each lack of progress, failed final read and broken condition what the nodes show about it: their last
   * errors, and the functions in which they are blocked.
   */
  explainHalts(checks: readonly CheckResult[], blockedIn?: BlockedIn): CheckResult[] {
    let signs = this.#keptSigns;
    const blockedAt = (nodes: readonly string[]): string[] =>
      [...new Set(nodes.flatMap((node) => signs?.get(node)?.blocked ?? []))].sort(compareText);
    const explained = (violation: Violation): Violation => {
      signs ??= this.#signsNow(blockedIn);
      const all = [...signs.keys()];
      const nodes = violation.member === undefined ? all : [violation.member];
      const logged = nodes.flatMap((node) => signs?.get(node)?.logged ?? []);
      const [own, others] = [blockedAt(nodes), blockedAt(all.filter((node) => !nodes.includes(node)))];
      return {
        ...violation,
        ...(logged.length > 0 && { logged }),
        ...(own.length > 0 && { blockedIn: own }),
        ...(others.length > 0 && { othersBlockedIn: others }),
      };
    };
    return checks.map((it) =>
      findsHangs(it) || it.name === conditions.name ? { ...it, violations: it.violations.map(explained) } : it,
    );
  }

  #signsNow(blockedIn: BlockedIn | undefined): ReadonlyMap<string, HaltSigns> {
    return new Map(
      [...this.#errors].map(([node, errors]) => [
        node,
        { logged: [...errors.values()], blocked: blockedIn?.(node) ?? [] },
      ]),
    );
  }

  #flush(node: string): void {
    for (const reader of this.#readers.get(node)?.values() ?? []) reader.flush();
  }

  #readerOf(node: string, processId: number | undefined): ExceptionReader<Circumstances> {
    const readers = this.#readers.get(node);
    const reader =
      readers?.get(processId) ??
      new ExceptionReader<Circumstances>(({ exception, ...entry }, circumstances) => {
        if (exception === undefined) this.#emit({ type: "unreadReport", node, message: entry.message });
        else this.#emit({ type: "exception", node, entry: { ...entry, exception }, ...circumstances });
      });
    readers?.set(processId, reader);
    return reader;
  }

  #readOwn(member: string, line: string, circumstances: Circumstances): void {
    this.onLine?.(member, line);
    const errors = this.#errors.get(member);
    const [entry, { atMs }] = [errorIn(line), circumstances];
    if (errors === undefined || entry === undefined) return;
    // Without its time, a line such as "no config file found" cannot be told from the error of a halt.
    if (entry.level === undefined && atMs === undefined) return;
    const identity = identityOf(entry.message);
    const firstMs = this.#firstMs.get(identity);
    if (atMs !== undefined) this.#noteFirst(identity, atMs);
    const times = { ...(atMs !== undefined && { atMs }), ...(firstMs !== undefined && { firstMs }) };
    errors.delete(identity);
    errors.set(identity, { member, text: shortened(entry.message), ...times });
    for (const earlier of [...errors.keys()].slice(0, -errorsMax)) errors.delete(earlier);
  }

  #noteFirst(identity: string, atMs: number): void {
    const firstMs = this.#firstMs.get(identity);
    if (firstMs === undefined ? this.#firstMs.size < firstErrorsMax : atMs < firstMs) this.#firstMs.set(identity, atMs);
  }
}

/** Returns the parsed line if it reports an error that can explain a halt. */
function errorIn(line: string) {
  if (!mayReportError(line) || isStackLine(line)) return undefined;
  const entry = logLineOf(line);
  return reportsError(entry) && !isOfNetwork(entry) && !saysNothing(entry) ? entry : undefined;
}
