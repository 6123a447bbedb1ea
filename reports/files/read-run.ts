/*
 * Reads the directory of a run. A crash, a full disk or an interrupted download can leave its files missing or cut off.
 * The result then has what is left, and a sentence for each loss.
 */

import { existsSync } from "node:fs";
import { basename, join, resolve } from "node:path";
import { messageOf, shellWord } from "../../core/text.ts";
import type { HistoryEvent } from "../../scenarios/history/history.ts";
import type { TraceEvent } from "../../scenarios/history/trace.ts";
import { upgradedEvent, withoutInventedRoles } from "../../scenarios/history/upgrade.ts";
import { type AnyPlan, isStepPlan } from "../../scenarios/plan/any-plan.ts";
import type { RecordedRun } from "../../scenarios/plan/plan.ts";
import { fromStored, parseJson, splitReleases } from "../../scenarios/plan/plan-format.ts";
import { isRecord } from "../../scenarios/shape.ts";
import type { RunResult } from "../../scenarios/verdict/run-result.ts";
import { upgradedRun } from "../../scenarios/verdict/upgrade-run.ts";
import { UsageError } from "../host/exit-code.ts";
import { amountText, countText } from "../host/html.ts";
import { readTextFile } from "../host/text-file.ts";
import type { PicturedRun } from "../page/diagram/picture.ts";
import type { StepExplanation, StoredShrunk, StoredVerdict } from "./run-directory.ts";

export interface StoredRun {
  /** Without a readable verdict.json it has no checks, and its verdict is "unknown". */
  readonly run: PicturedRun;
  readonly shrunk: RunResult<AnyPlan> | undefined;
  readonly steps: StepExplanation | undefined;
  readonly missing: readonly string[];
}

/** @throws UsageError if the directory has none of the files of a run */
export function readRun(path: string): StoredRun {
  if (!["verdict.json", "plan.json", "history.jsonl"].some((name) => existsSync(join(path, name)))) {
    throw new UsageError(`${join(path, "verdict.json")} does not exist; give the directory of a run`);
  }
  const files = new RunFiles(path);
  const noVerdict = `The verdict is not known; faultline check ${shellWord(path)} checks the history again.`;
  const stored = files.json("verdict.json", isVerdict, noVerdict);
  const content = files.json("plan.json", isPlan, "The whole run cannot be replayed.");
  const plan = content && withoutRecord(fromStored(splitReleases(content).plan));
  const isSmall = (stored ?? originOf(plan)).scope !== undefined;
  const history = isSmall ? [] : files.history(stored);
  const summary = stored ?? undecided(path, plan, history);
  const {
    explanation: _told,
    furtherExplanations: _further,
    historyLines: _lines,
    shrinking,
    hasTrace,
    ...result
  } = summary;
  const steps = isSmall
    ? files.json("explanation.json", isExplanation, "The events of the steps are lost.")
    : undefined;
  const wasShrunk = shrinking !== undefined || files.has("shrunk-run.json");
  const shrunk = wasShrunk ? files.json("shrunk-run.json", isRun, "The picture shows the whole run.") : undefined;
  if (wasShrunk) files.json("shrunk.json", isPlan, `faultline shrink ${shellWord(path)} writes it again.`);
  const isTraced = hasTrace ?? files.has("trace.json");
  const trace = isTraced ? files.json("trace.json", isTrace, "The picture has no messages.") : undefined;
  const run = { ...upgradedRun(result), plan, history, ...(trace && { trace }) };
  const upgraded =
    shrunk &&
    upgradedRun({
      ...shrunk,
      plan: fromStored(shrunk.plan),
      history: withoutInventedRoles(shrunk.history.map(upgradedEvent)),
    });
  return { run, shrunk: upgraded, steps, missing: files.missing };
}

/** A plan file also describes the run that wrote it. The plan of a result does not. */
function withoutRecord(recorded: AnyPlan & RecordedRun): AnyPlan {
  const { digest: _digest, projectFiles: _files, ...plan } = recorded;
  return plan;
}

class RunFiles {
  readonly missing: string[] = [];
  readonly #path: string;

  constructor(path: string) {
    this.#path = path;
  }

  has(name: string): boolean {
    return existsSync(join(this.#path, name));
  }

  /** @param consequence what the reader loses without the file, as a sentence */
  json<Content>(name: string, isValid: (value: unknown) => value is Content, consequence: string): Content | undefined {
    const text = this.#text(name, consequence);
    const value = text === undefined ? undefined : parsed(text);
    if (isValid(value)) return value;
    if (text !== undefined) this.missing.push(`${name} is cut off or damaged. ${consequence}`);
    return undefined;
  }

  /** @param verdict tells how long the history was, which reveals a cut between two lines */
  history({ operations = 0, historyLines = 0 }: Partial<StoredVerdict> = {}): HistoryEvent[] {
    const text = this.#text("history.jsonl", "The page has no timeline.");
    if (text === undefined) return [];
    const history: HistoryEvent[] = [];
    const damaged: number[] = [];
    for (const [position, json] of text.split("\n").entries()) {
      if (json.trim() === "") continue;
      const event = parsed(json);
      if (isEvent(event)) history.push(upgradedEvent(event));
      else damaged.push(position + 1);
    }
    const calls = history.filter(({ type }) => type === "call").length;
    const more = damaged.length > 1 ? ` and ${countText(damaged.length - 1)} more are` : " is";
    if (damaged.length > 0)
      this.missing.push(`history.jsonl: line ${damaged[0]}${more} cut off or damaged, and left out.`);
    const lostLines = historyLines - history.length - damaged.length;
    if (calls < operations)
      this.missing.push(`history.jsonl has only ${countText(calls)} of ${amountText(operations, "call")}.`);
    else if (lostLines > 0) this.missing.push(`history.jsonl lacks ${amountText(lostLines, "line")}.`);
    return withoutInventedRoles(history);
  }

  #text(name: string, consequence: string): string | undefined {
    try {
      if (this.has(name)) return readTextFile(join(this.#path, name));
      this.missing.push(`${name} does not exist. ${consequence}`);
    } catch (error) {
      this.missing.push(`${name} cannot be read: ${messageOf(error)}. ${consequence}`);
    }
    return undefined;
  }
}

/** @returns undefined if the text is not JSON, or nests too deeply */
function parsed(text: string): unknown {
  const json = parseJson(text);
  return json.ok ? json.value : undefined;
}

/** These checks tell the files of a run from other JSON. Faultline wrote the files, so their details are trusted. */
const hasLists = (value: unknown, ...fields: readonly string[]): boolean =>
  isRecord(value) && fields.every((field) => Array.isArray(value[field]));
const isVerdict = (value: unknown): value is StoredVerdict => hasLists(value, "checks") && hasText(value, "scenario");
const isPlan = (value: unknown): value is StoredShrunk["plan"] =>
  hasLists(value, "steps") || hasLists(value, "faults", "clients", "watches");
const isRun = (value: unknown): value is StoredShrunk =>
  isRecord(value) && isPlan(value["plan"]) && hasLists(value, "checks", "history");
const isExplanation = (value: unknown): value is StepExplanation =>
  isRecord(value) && hasLists(value["trace"], "parts");
const isTrace = (value: unknown): value is readonly TraceEvent[] => Array.isArray(value);
const isEvent = (value: unknown): value is HistoryEvent => hasText(value, "type");
const hasText = (value: unknown, field: string): boolean => isRecord(value) && typeof value[field] === "string";

function originOf(
  plan: AnyPlan | undefined,
): Partial<Pick<StoredVerdict, "scope" | "scenario" | "seed" | "operations">> {
  if (isStepPlan(plan))
    return { scope: plan.scope, scenario: plan.scope, seed: plan.seed, operations: plan.steps.length };
  return plan === undefined ? {} : { scenario: plan.scenario, seed: plan.seed };
}

/** What the plan and the history tell about a run whose verdict is lost. */
function undecided(path: string, plan: AnyPlan | undefined, history: readonly HistoryEvent[]): StoredVerdict {
  const meta = history.find((event) => event.type === "meta");
  return {
    scenario: meta?.scenario ?? basename(resolve(path)),
    seed: meta?.seed ?? 0,
    world: meta?.world ?? "sim",
    target: meta?.target ?? "faultline",
    checks: [],
    verdict: "unknown",
    wallMs: 0,
    operations: history.filter(({ type }) => type === "call").length,
    tool: "unknown",
    ...originOf(plan),
  };
}
