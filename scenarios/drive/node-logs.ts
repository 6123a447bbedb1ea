/*
 * Reads the logs of all nodes of a run, in any world and for any server. It finds what no client sees: broken assertions,
 * panics that a server has recovered from, and the errors that tell one halt from another.
 */
import { haltChecks } from "../check/further-checks.ts";
import { type CheckResult, resultOf, type Violation } from "../check/verdict.ts";
import type { Untested } from "../findings/untested.ts";
import { compareText } from "../history/operations.ts";
import { isOfNetwork, mayReportError, reportsError, saysNothing } from "../log/end-reason.ts";
import { entriesIn, isStackLine, type LogEntry } from "../log/entries.ts";
import { identityOf } from "../log/identity.ts";
import { logLineOf } from "../log/lines.ts";
import { Assertions, type Circumstances, diskError, isAssertionLine } from "./assertions.ts";
import { identityOfEnd, logMessageOf, shortened, stackFrom } from "./crash-log.ts";

const check = "member-logs";
/** net/http, the usual middleware and etcd's interceptor; a runtime error that a server logs in its own words; Rust. */
const panicLine =
  /panic serving|"msg":"unexpected error"|panic recovered: *\S|recovered (?:from )?(?:a )?panic|caught (?:a )?panic|runtime error: (?:invalid memory|index out|slice bounds|integer div|makeslice|hash of|comparing)|entry in nil map|interface conversion: |(?:send on|close of) closed channel|^panic: |^thread '.*panicked at/i;
/** The words around the value of a panic. They differ by library, and contain the client's address. */
const beforeValue =
  /^.*?(?:panic serving \S+|panic recovered|recovered (?:from )?(?:a )?panic|caught (?:a )?panic):? */i;
/** Enough for the stack of one goroutine. */
const panicLinesMax = 100;

interface Panic extends Circumstances {
  readonly node: string;
  readonly lines: string[];
}

type LoggedError = NonNullable<Violation["logged"]>[number] & { readonly message: string };

export class NodeLogs {
  readonly assertions = new Assertions();
  /** By node: the panic whose stack may still continue. */
  readonly #open = new Map<string, Panic>();
  readonly #alarms = new Map<string, Violation>();
  readonly #setAside = new Set<string>();
  /** By node: the first and the last error of its present process. */
  readonly #errors = new Map<string, { readonly first: LoggedError; readonly last: LoggedError }>();
  readonly #nodes = new Set<string>();

  /** Call it before the first line of each process. */
  started(node: string): void {
    this.#close(node);
    this.#errors.delete(node);
    this.#nodes.add(node);
  }

  /** Takes the lines of a node in order. */
  read(node: string, line: string, circumstances: Circumstances = {}): void {
    this.#nodes.add(node);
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
    return [...this.assertions.checks, resultOf(check, [...this.#alarms.values()], this.#nodes.size, holds)];
  }

  get untested(): readonly Untested[] {
    this.#closeAll();
    const reason = "a node recovered from this panic, which only reports the error of a disk that a fault has broken";
    const setAside = [...this.#setAside].map((words): Untested => ({ kind: "check", name: `panic: ${words}`, reason }));
    return [...this.assertions.untested, ...setAside];
  }

  /**
   * Adds to each lack of progress and each failed final read what the nodes show about it: their last errors, or else
   * the functions in which they are blocked.
   *
   * @param blockedIn returns those functions for a node. Only the simulator knows them
   */
  explainHalts(checks: readonly CheckResult[], blockedIn?: (node: string) => readonly string[]): CheckResult[] {
    const explained = (violation: Violation): Violation => {
      const nodes = violation.member === undefined ? [...this.#nodes] : [violation.member];
      const errors = nodes.flatMap((node) => this.#errors.get(node) ?? []);
      const logged = errors
        .flatMap(({ first, last }) =>
          identityOf(first.message) === identityOf(last.message) ? [first] : [first, last],
        )
        .map(({ message: _, ...error }) => error);
      const words = errors.map(({ last }) => identityOf(last.message));
      if (errors.length > 0) return { ...violation, logged, signs: `the log says: ${listOf(words, "; ")}` };
      const blocked = nodes.flatMap((node) => blockedIn?.(node) ?? []);
      return blocked.length === 0 ? violation : { ...violation, signs: `blocked in ${listOf(blocked, ", ")}` };
    };
    return checks.map((it) =>
      haltChecks.includes(it.name) ? { ...it, violations: it.violations.map(explained) } : it,
    );
  }

  #readOwn(node: string, line: string, circumstances: Circumstances): void {
    const isPanic = !/^\s/.test(line) && panicLine.test(line);
    if (isPanic || this.#open.get(node)?.lines.length === panicLinesMax) this.#close(node);
    if (isPanic) this.#open.set(node, { node, lines: [], ...circumstances });
    this.#open.get(node)?.lines.push(line);
    if (!mayReportError(line) || isStackLine(line)) return;
    const entry = logLineOf(line);
    if (!reportsError(entry) || isOfNetwork(entry) || saysNothing(entry)) return;
    const [{ message }, { atMs }] = [entry, circumstances];
    const last = { member: node, message, text: shortened(message), ...(atMs !== undefined && { atMs }) };
    this.#errors.set(node, { first: this.#errors.get(node)?.first ?? last, last });
  }

  #closeAll(): void {
    for (const node of [...this.#open.keys()]) this.#close(node);
  }

  #close(node: string): void {
    const panic = this.#open.get(node);
    this.#open.delete(node);
    const [entry] = entriesIn(panic?.lines ?? []);
    // The check `members-stay-up` reports a panic that ends its process.
    if (panic === undefined || entry === undefined || entry.endsProcess) return;
    if (panic.hasDiskFailed && !entry.isRuntimeError && diskError.test(entry.message)) {
      this.#setAside.add(identityOf(panicValueOf(entry)));
    } else this.note(violationOf(panic, entry));
  }
}

const listOf = (texts: readonly string[], separator: string): string =>
  [...new Set(texts)].sort(compareText).join(separator);

const panicValueOf = ({ message }: LogEntry): string => message.replace(beforeValue, "") || message;

function violationOf({ node, atMs }: Panic, entry: LogEntry): Violation {
  const stack = stackFrom(entry.lines);
  const where = `${atMs === undefined ? "" : ` after ${Math.round(atMs)} ms`}${entry.function ? ` in ${entry.function}` : ""}`;
  return {
    rule: "survived-panic",
    text: `${node} recovered from a panic${where}: ${shortened(panicValueOf(entry))}`,
    calls: [],
    watches: [],
    member: node,
    message: logMessageOf(entry.lines[0] ?? "").slice(0, 400),
    ...identityOfEnd({ reason: { ...entry, message: panicValueOf(entry) }, others: [] }),
    ...(atMs !== undefined && { atMs }),
    ...(stack && { stack }),
  };
}
