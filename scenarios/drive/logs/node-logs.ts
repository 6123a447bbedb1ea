/*
 * Reads the logs of all nodes of a run, in any world and for any server. It finds what no client sees: broken assertions,
 * panics that a server has recovered from, and the errors that tell one halt from another.
 */
import { haltChecks } from "../../check/further-checks.ts";
import { type CheckResult, resultOf, type Violation } from "../../check/verdict.ts";
import type { Untested } from "../../findings/untested.ts";
import { compareText } from "../../history/operations.ts";
import { isOfNetwork, mayReportError, reportsError, saysNothing } from "../../log/end-reason.ts";
import { isStackLine, type LogEntry } from "../../log/entries.ts";
import { identityOf } from "../../log/identity.ts";
import { logLineOf } from "../../log/lines.ts";
import { PanicReader } from "../../log/panics.ts";
import { Assertions, type Circumstances, diskError, isAssertionLine } from "../assertions.ts";
import { identityOfEnd, logMessageOf, shortened, stackFrom } from "./crash-log.ts";

const check = "member-logs";
/** Of each process. Earlier ones are forgotten. */
const errorsMax = 4;

type LoggedError = NonNullable<Violation["logged"]>[number];

export class NodeLogs {
  readonly assertions = new Assertions();
  /** Receives each line that is no assertion. */
  onLine: ((node: string, line: string) => void) | undefined;
  readonly #panics = new Map<string, PanicReader<Circumstances>>();
  readonly #alarms = new Map<string, Violation>();
  readonly #setAside = new Set<string>();
  /** By node and identity: the last errors of its present process. */
  readonly #errors = new Map<string, Map<string, LoggedError>>();

  /** Call it before the first line of each process. */
  started(node: string): void {
    this.#panics.get(node)?.close();
    this.#panics.set(node, new PanicReader((panic, circumstances) => this.#notePanic(node, panic, circumstances)));
    this.#errors.set(node, new Map());
  }

  /** Takes the lines of a node in order. */
  read(node: string, line: string, circumstances: Circumstances = {}): void {
    if (!this.#panics.has(node)) this.started(node);
    if (isAssertionLine(line)) this.assertions.noteLine(node, line, circumstances);
    else this.#readOwn(node, line, circumstances);
  }

  /** Adds an alarm that only one kind of server knows. Each node keeps its first one of a kind. */
  note(violation: Violation): void {
    const key = `${violation.member} ${violation.rule} ${violation.identity}`;
    if (!this.#alarms.has(key)) this.#alarms.set(key, violation);
  }

  /** The checks `assertions` and `member-logs`. Ask after the last line. */
  get checks(): readonly CheckResult[] {
    this.#closeAll();
    const holds = "no member logged a panic or another error that clients cannot see";
    return [...this.assertions.checks, resultOf(check, [...this.#alarms.values()], this.#panics.size, holds)];
  }

  get untested(): readonly Untested[] {
    this.#closeAll();
    const reason = "a node recovered from this panic, which only reports the error of a disk that a fault has broken";
    const setAside = [...this.#setAside].map((words): Untested => ({ kind: "check", name: `panic: ${words}`, reason }));
    return [...this.assertions.untested, ...setAside];
  }

  /**
   * Adds to each lack of progress and each failed final read what the nodes show about it: their last errors, and
   * the functions in which they are blocked.
   *
   * @param blockedIn returns those functions for a node. Only the simulator knows them
   */
  explainHalts(checks: readonly CheckResult[], blockedIn?: (node: string) => readonly string[]): CheckResult[] {
    const blockedAt = (nodes: readonly string[]): string[] =>
      [...new Set(nodes.flatMap((node) => blockedIn?.(node) ?? []))].sort(compareText);
    const explained = (violation: Violation): Violation => {
      const all = [...this.#panics.keys()];
      const nodes = violation.member === undefined ? all : [violation.member];
      const logged = nodes.flatMap((node) => [...(this.#errors.get(node)?.values() ?? [])]);
      const [own, others] = [blockedAt(nodes), blockedAt(all.filter((node) => !nodes.includes(node)))];
      return {
        ...violation,
        ...(logged.length > 0 && { logged }),
        ...(own.length > 0 && { blockedIn: own }),
        ...(others.length > 0 && { othersBlockedIn: others }),
      };
    };
    return checks.map((it) =>
      haltChecks.includes(it.name) ? { ...it, violations: it.violations.map(explained) } : it,
    );
  }

  #readOwn(member: string, line: string, circumstances: Circumstances): void {
    this.onLine?.(member, line);
    this.#panics.get(member)?.read(line, circumstances);
    const errors = this.#errors.get(member);
    if (errors === undefined || !mayReportError(line) || isStackLine(line)) return;
    const [entry, { atMs }] = [logLineOf(line), circumstances];
    if (!reportsError(entry) || isOfNetwork(entry) || saysNothing(entry)) return;
    // Without its time, a line such as "no config file found" cannot be told from the error of a halt.
    if (entry.level === undefined && atMs === undefined) return;
    const identity = identityOf(entry.message);
    errors.delete(identity);
    errors.set(identity, { member, text: shortened(entry.message), ...(atMs !== undefined && { atMs }) });
    for (const earlier of [...errors.keys()].slice(0, -errorsMax)) errors.delete(earlier);
  }

  #closeAll(): void {
    for (const reader of this.#panics.values()) reader.close();
  }

  #notePanic(node: string, panic: LogEntry, { atMs, hasDiskFailed }: Circumstances): void {
    if (hasDiskFailed && !panic.isRuntimeError && diskError.test(panic.message)) {
      this.#setAside.add(identityOf(panic.message));
      return;
    }
    const stack = stackFrom(panic.lines);
    const when = atMs === undefined ? "" : ` after ${Math.round(atMs)} ms`;
    this.note({
      rule: "survived-panic",
      text: `${node} recovered from a panic${when}${panic.function ? ` in ${panic.function}` : ""}: ${shortened(panic.message)}`,
      calls: [],
      watches: [],
      member: node,
      message: logMessageOf(panic.lines[0] ?? "").slice(0, 400),
      ...identityOfEnd({ reason: panic, others: [] }),
      ...(atMs !== undefined && { atMs }),
      ...(stack && { stack }),
    });
  }
}
