/*
 * The properties of a report. Each function compares it with the run, and returns the mistakes. They use no code that
 * writes reports, so that a wrong sentence cannot pass by being made twice.
 */
import { decideLinearizable } from "../../scenarios/check/order/linearizable.ts";
import type { Violation } from "../../scenarios/check/verdict.ts";
import { compileHistory } from "../../scenarios/history/compile-history.ts";
import type { CallEvent, HistoryEvent } from "../../scenarios/history/history.ts";
import type { TraceEvent } from "../../scenarios/history/trace.ts";
import type { StoryStep } from "../../scenarios/verdict/run-result.ts";

export const nodesIn = (text: string): readonly string[] => [...new Set(text.match(/\bn\d+\b/g))];

/** A drill does not know when a line was written. */
export type LogLine = Pick<TraceEvent, "lane" | "text" | "atMs">;

/**
 * A quoted line is what its node wrote, at the time of the step. An ellipsis stands for any text. A message has only words
 * of its line, and the reason for an end only words of its node's log.
 */
export function quotationMistakesOf(steps: readonly StoryStep[], lines: readonly LogLine[]): string[] {
  const hasWords = (line: string, quoted: string): boolean => quoted.split(/\W+/).every((word) => line.includes(word));
  return steps.flatMap(({ kind, atMs, text }) => {
    const own = lines.filter(({ lane }) => lane === nodesIn(text)[0]);
    const [, reason] =
      /^[^:]* (?:ends by itself|fails during its shutdown).*?(?<!:): (?!its log names no reason$)(.*)$/.exec(text) ??
      [];
    if (reason !== undefined)
      return hasWords(own.map((it) => it.text).join("\n"), reason) ? [] : `is not in the log: ${text}`;
    const [, isUntimed, isMessage, quoted] = /\blogs(, at an unknown time,)?( the message)?: (.*)/.exec(text) ?? [];
    if (quoted === undefined) return kind === "log" ? `quotes nothing: ${text}` : [];
    const parts = quoted.split(/ ?… ?/).map(RegExp.escape);
    const isQuoted = ({ text: line }: LogLine): boolean =>
      isMessage ? hasWords(line, quoted) : new RegExp(`^${parts.join(".*")}$`).test(line.replaceAll("\t", " "));
    const written = own.filter((it) => it.atMs === (isUntimed ? undefined : atMs));
    return written.some(isQuoted) ? [] : `was not written at ${atMs} ms: ${text}`;
  });
}

/** A rule inside a member ends a run of the core at once, so the last step is the last event of the trace. */
export function lastStepMistakesOf({ atMs, text }: StoryStep, trace: readonly TraceEvent[]): string[] {
  const last = trace.filter(({ position }) => position === trace.at(-1)?.position);
  const node = /^n\d+(?= handles )/.exec(text)?.[0];
  const isOfNode = ({ kind, lane, to }: TraceEvent): boolean => (kind === "receive" ? to : lane) === node;
  const isTrue = Math.floor(last[0]?.atMs ?? 0) === atMs && (node === undefined || last.some(isOfNode));
  return isTrue ? [] : [`was not the last event, at ${atMs} ms: ${text}`];
}

/** Each step about a call, a watch or an act of a node has the node and the time of its event. */
export function eventMistakesOf(
  steps: readonly StoryStep[],
  history: readonly HistoryEvent[],
  violation: Pick<Violation, "member" | "text" | "atMs" | "endedAtMs" | "isOfChild">,
): string[] {
  const events = history.filter((event) => event.type !== "meta");
  const isTrue = ({ kind, atMs, text, call, watch, logLine }: StoryStep): boolean => {
    const now = events.filter((event) => event.atMs === atMs);
    const [node, second] = nodesIn(text.replace(/: .*/, ""));
    if (kind === "call") {
      const returned = events.filter((it) => it.type === "return").find(({ id }) => id === call);
      return (
        now.some((it) => it.type === "call" && it.id === call && it.member === node) && second === returned?.answeredBy
      );
    }
    if (kind === "watch") {
      const opened = events.filter((it) => it.type === "watchOpen").find((it) => it.watch === watch);
      const isAtNode = !/^watch \d+ at /.test(text) || node === opened?.member;
      return isAtNode && now.some((it) => "watch" in it && it.watch === watch);
    }
    // The other properties cover faults and quotations.
    if (kind !== "member" || logLine !== undefined) return true;
    const [, how] = /^[^:]* (ends by itself|fails during its shutdown)/.exec(text) ?? [];
    if (how !== undefined) {
      const end = now.filter((it) => it.type === "life").find((it) => it.event === "ended" && it.member === node);
      const hasEnded = end !== undefined && (end.byItself === true) === (how === "ends by itself");
      return violation.isOfChild ? node === violation.member && atMs === violation.endedAtMs : hasEnded;
    }
    if (/(?:becomes|that it is) the leader/.test(text))
      return now.some((it) => it.type === "role" && it.role === "leader" && it.member === node);
    return nodesIn(text)[0] === violation.member && atMs === (violation.atMs ?? events.at(-1)?.atMs);
  };
  return steps.flatMap((step) => (isTrue(step) ? [] : `did not happen at ${step.atMs} ms: ${step.text}`));
}

const stepsOfCauses = {
  "a cut": /cut off|partitioned|messages from/,
  "a pause": /paused/,
  "an operation": /an operator runs/,
  "a crash": /killed|loses? power|ends by itself/,
  "a crash that followed a defragmentation": /defragment/,
  "an outage": /killed|loses? power|shut down/,
  "a fault of a disk": /disk|sync|write|read/,
};

/** A drill makes the kills of one moment in turn, within this time. */
const jointMs = 100;

/** The steps have each fault that the cause names, and a crash hits as many nodes as the cause says. */
export function causeMistakesOf(cause: string, steps: readonly StoryStep[], nodeCount: number): string[] {
  const acts = steps.filter(({ kind }) => kind === "fault" || kind === "member");
  const missing = Object.entries(stepsOfCauses)
    .filter(
      ([words, step]) =>
        new RegExp(`(?:after|during) ${words}`).test(cause) && !acts.some(({ text }) => step.test(text)),
    )
    .map(([words]) => words);
  const [crash, kind, extent] = /after a (crash|power loss) of (all|one of several|the only)/.exec(cause) ?? [];
  const crashes = acts.filter(({ text }) => (kind === "crash" ? /killed|ends by itself/ : /loses? power/).test(text));
  const extentAt = ({ atMs = 0 }: StoryStep): string => {
    if (nodeCount === 1) return "the only";
    const joint = crashes.filter((it) => it.kind === "fault" && Math.abs((it.atMs ?? 0) - atMs) <= jointMs);
    const words = joint.map(({ text }) => text).join();
    return /\ball members/.test(words) || nodesIn(words).length === nodeCount ? "all" : "one of several";
  };
  if (crash !== undefined && !crashes.some((it) => extentAt(it) === extent)) missing.push(crash);
  return missing.map((words) => `no step shows "${words}"`);
}

/** The suspected reads contradict the other calls of their key, even without any further read. A sole suspect needs no second. */
export function blameMistakesOf({ suspects }: Pick<Violation, "suspects">, history: readonly HistoryEvent[]): string[] {
  if (suspects === undefined) return [];
  const calls = history.filter((event) => event.type === "call");
  const keyOf = ({ operation: it }: CallEvent) => (it.op === "txn" ? it.compares[0]?.key : "key" in it && it.key);
  const keys = calls.filter(({ id }) => suspects.includes(id)).map(keyOf);
  const writes = calls.filter((call) => keys.includes(keyOf(call)) && call.operation.op !== "range");
  const holdsWith = (reads: readonly number[]): boolean => {
    const kept = new Set([...writes.map(({ id }) => id), ...reads]);
    const events = history.filter((event) => !("id" in event) || kept.has(event.id));
    return decideLinearizable(compileHistory(events), 1e6).verdict === "holds";
  };
  if (holdsWith(suspects)) return [`the reads ${suspects} can be right`];
  const isAmbiguous = suspects.length > 1 && holdsWith([]);
  return suspects.flatMap((read) => (isAmbiguous && !holdsWith([read]) ? `the read ${read} is wrong by itself` : []));
}

/** A wrong answer has two different outputs, and each of its calls is a step. Only its own call is marked as wrong. */
export function answerMistakesOf(
  { wrongAnswer }: Pick<Violation, "wrongAnswer">,
  steps: readonly StoryStep[],
  outputs: { readonly expected: string; readonly received: string } | undefined,
): string[] {
  if (wrongAnswer === undefined) return outputs === undefined ? [] : ["has outputs without a wrong answer"];
  const { call, related = [] } = wrongAnswer;
  const marked = steps.flatMap((step) => (step.isWrong ? step.call : []));
  return [
    ...(outputs?.expected === outputs?.received ? [`expects what it has received: ${outputs?.received}`] : []),
    ...(`${marked}` === `${call}` ? [] : [`marks the calls ${marked} as wrong, and not ${call}`]),
    ...related.flatMap((it) => (steps.some((step) => step.call === it.call) ? [] : `call ${it.call} is no step`)),
  ];
}

/** With revisions, a read is stale by itself if a client had seen a newer revision before its call. */
export function stalenessMistakesOf({ calls }: Pick<Violation, "calls">, history: readonly HistoryEvent[]): string[] {
  const position = history.findLastIndex((event) => event.type === "call" && calls.includes(event.id));
  const read = history[position];
  if (read?.type !== "call" || read.operation.op !== "range") return [`the last of the calls ${calls} is no read`];
  const returned = history.filter((event) => event.type === "return").find(({ id }) => id === read.id);
  const isNewer = (event: HistoryEvent): boolean =>
    (event.type === "watchReply" || (event.type === "return" && event.outcome === "ok")) &&
    returned?.outcome === "ok" &&
    event.revision > returned.revision;
  return history.slice(0, position).some(isNewer) ? [] : [`the read ${read.id} is not behind an earlier answer`];
}
