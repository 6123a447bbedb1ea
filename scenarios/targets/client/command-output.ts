/*
 * Writes the events and the output of commands to the history, and keeps what error messages need.
 *
 * A command that prints without end must not fill the memory, nor displace the output of the others. After its first
 * lines, the history therefore gets only the last lines of each second. Its file still has all of its standard output.
 */

import { counted, cutText } from "../../../core/text.ts";
import { withoutValues } from "../../check/verdict.ts";
import type { HistoryEvent, ProgramEvent } from "../../history/history.ts";
import { goroutinesIn } from "../../history/logs/go-stacks.ts";
import { identityOf } from "../../history/logs/identity.ts";
import type { TestResult } from "../../verdict/run-result.ts";
import { markerKeys } from "./calls/markers.ts";
import { type GoFailure, GoOutput } from "./go/go-output.ts";
import { mergedResults, type TestEvent } from "./go/go-tests.ts";
import type { ProgramCluster } from "./program-cluster.ts";
import { CommandFailed } from "./run-errors.ts";

const firstLinesMax = 5_000;
const lastLinesMax = 8;
const sampleMs = 1_000;
const quotedLengthMax = 200;
const messageLengthMax = 300;
const signatureLengthMax = 100;
/** The errors of etcd's client, of gRPC and of Go's connections. */
const errorOfCall = /deadline exceeded|etcdserver: |rpc error: |connection (?:refused|reset)|\bEOF\b|Client\.Timeout/;

interface Output {
  readonly last: string[];
  printed: number;
  /** The newest lines, which are not in the history yet. */
  unrecorded: number;
  recordedMs: number;
  /** Since the last start. */
  go: GoOutput;
}

/** What has happened to a command. */
export interface Mishap {
  /** The command, as the subject of a sentence. */
  readonly subject: string;
  /** For example "ended with exit code 1". */
  readonly what: string;
  readonly remedy?: string | undefined;
  /** Of a process that has not ended. */
  readonly stacks?: readonly string[];
  /** Only the goroutines that do not wait are to blame. */
  readonly spins?: boolean;
}

export class CommandOutput {
  readonly #cluster: Pick<ProgramCluster, "recorder" | "nowMs">;
  readonly #outputs = new Map<string, Output>();

  constructor(cluster: Pick<ProgramCluster, "recorder" | "nowMs">) {
    this.#cluster = cluster;
  }

  record(caller: string, kind: ProgramEvent["kind"], text: string): void {
    const output = this.#outputOf(caller);
    if (kind === "started") output.go = new GoOutput();
    if (kind !== "output") {
      this.#flush(caller, output);
      this.#record(caller, kind, text);
      return;
    }
    output.go.read(text);
    if (output.last.push(text) > lastLinesMax) output.last.shift();
    output.printed += 1;
    output.unrecorded += 1;
    const isDue = output.printed <= firstLinesMax || this.#cluster.nowMs() >= output.recordedMs + sampleMs;
    if (isDue) this.#flush(caller, output);
  }

  noteTest(caller: string, name: string, event: TestEvent): void {
    this.goOf(caller).tests.note(name, event);
  }

  goOf(caller: string): GoOutput {
    return this.#outputOf(caller).go;
  }

  /** Of the last start of each command. */
  get tests(): readonly TestResult[] {
    return mergedResults([...this.#outputs.values()].flatMap(({ go }) => go.tests.results));
  }

  /** Names the failed Go test or the place of a panic, and otherwise quotes the last lines. */
  failureOf(caller: string, { subject, what, remedy, stacks, spins }: Mishap): CommandFailed {
    const go = this.goOf(caller);
    const goroutines = goroutinesIn(stacks ?? []).filter(({ state }) => !spins || /^runn/.test(state));
    const found = stacks === undefined ? go.explainExit() : go.explainStacks("", goroutines);
    const [kind, advice] = [`${subject.replace(/ \d+$/, "")} ${what}`, remedy === undefined ? "" : `; ${remedy}`];
    if (found === undefined)
      return new CommandFailed(`${subject} ${what}${advice}${this.quote(caller)}`, kind + advice);
    const [test] = found.tests;
    const details = quoted(found.details);
    if (stacks === undefined && test !== undefined)
      return new CommandFailed(
        `${testsText(found)} failed in ${subject}${messageOf(found)}${details}${this.#adviceOn(caller, found)}`,
        `${test} failed${signatureOf(found)}`,
      );
    const who = test === undefined ? subject : `${testsText(found)} of ${subject}`;
    const how = stacks === undefined ? messageOf(found) : `, ${found.message}`;
    return new CommandFailed(
      `${who} ${what}${how}${advice}${details}`,
      kind + (stacks === undefined ? signatureOf(found) : "") + advice,
    );
  }

  /** Many tests end at the first error of any call, also in their set-up. That shows no bug. */
  #adviceOn(caller: string, { message }: GoFailure): string {
    const { history } = this.#cluster.recorder;
    const firstFault = history.findIndex(({ type }) => type === "fault");
    const own = new Set(history.flatMap((event) => (event.type === "call" && event.caller === caller ? event.id : [])));
    const hasMetFault = (event: HistoryEvent): boolean =>
      event.type === "return" && event.outcome !== "ok" && own.has(event.id);
    if (firstFault < 0 || !errorOfCall.test(message) || !history.slice(firstFault).some(hasMetFault)) return "";
    return `
The test only reports the error of a call that met an injected fault. If your code should survive that, let it retry.
If the call is the test's own, keep it free of faults: get the key "${markerKeys.heal}" before it, and "${markerKeys.faults}" after it.`;
  }

  /** Records the last lines of all commands. */
  flush(): void {
    for (const [caller, output] of this.#outputs) this.#flush(caller, output);
  }

  /** Returns the last lines of a command, each after a line break. */
  quote(caller: string): string {
    return quoted(this.#outputs.get(caller)?.last ?? []);
  }

  #outputOf(caller: string): Output {
    const output = this.#outputs.get(caller) ?? {
      last: [],
      printed: 0,
      unrecorded: 0,
      recordedMs: 0,
      go: new GoOutput(),
    };
    this.#outputs.set(caller, output);
    return output;
  }

  #flush(caller: string, output: Output): void {
    if (output.unrecorded === 0) return;
    const omitted = output.unrecorded - lastLinesMax;
    if (omitted > 0) this.#record(caller, "output", `(${counted(omitted, "line is", "lines are")} not recorded)`);
    for (const line of output.last.slice(-output.unrecorded)) this.#record(caller, "output", line);
    output.unrecorded = 0;
    output.recordedMs = this.#cluster.nowMs();
  }

  #record(caller: string, kind: ProgramEvent["kind"], text: string): void {
    this.#cluster.recorder.record({ type: "program", atMs: this.#cluster.nowMs(), caller, kind, text });
  }
}

const quoted = (lines: readonly string[]): string =>
  lines.map((line) => `\n  | ${cutText(line, quotedLengthMax)}`).join("");

const testsText = ({ tests: [first, ...others] }: GoFailure): string =>
  `${first}${others.length === 0 ? "" : ` and ${others.length === 1 ? others[0] : `${others.length} more tests`}`}`;

/** Tells the failures of one test apart. Other seeds give the same failure other numbers. */
function signatureOf({ message }: GoFailure): string {
  // The mask knows the form that `identityOf` gives a secret. That function would keep the last part of a key.
  const words = identityOf(message.replace(/^\S+\.go:\d+: /, "").replace(/\S*\/\S+/g, "PATH"));
  return message && `: ${cutText(withoutValues(words), signatureLengthMax)}`;
}

const messageOf = ({ message }: GoFailure): string => message && `: ${cutText(message, messageLengthMax)}`;
