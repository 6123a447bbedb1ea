/*
 * The facts with which the result of a drill on an operator's nodes begins, for a reader who did not run it. The terminal,
 * report.md and the pages show the same ones. All come from verdict.json.
 */
import { type CheckResult, hasEvidence } from "../../scenarios/check/verdict.ts";
import { memberTitle, ranOnNodes, releasesOf, testedOf, testedText } from "../../scenarios/history/tested.ts";
import type { RunResult } from "../../scenarios/verdict/run-result.ts";
import { likelyBugsOf } from "../../scenarios/verdict/signature/etcd-bugs.ts";
import { byStoreCheck } from "../../scenarios/workloads/index.ts";
import { amountText, countText, durationText, utcText } from "../host/html.ts";
import { impactTable } from "./impact-table.ts";
import { row, rows } from "./screen.ts";

/** A run or its summary. */
export type RecordedDrill = Omit<RunResult, "plan" | "history">;

interface Fact {
  readonly title: string;
  readonly text: string;
}

/** Whether the result of these runs begins with the record. */
export const hasRecord = (runs: readonly RecordedDrill[]): boolean => runs.length > 0 && runs.every(ranOnNodes);

/** The facts of all runs together. Empty unless they ran on an operator's nodes. */
export function recordOf(runs: readonly RecordedDrill[]): Fact[] {
  if (!hasRecord(runs)) return [];
  const begun = runs.filter(({ cluster }) => cluster !== undefined);
  const clusters = new Set((begun.length > 0 ? begun : runs).map(clusterText));
  const [startedAt] = runs.flatMap((run) => run.startedAt ?? []).sort();
  return [
    { title: "Cluster", text: [...clusters].join("; ") },
    { title: "Date", text: startedAt ? `${utcText(startedAt).slice(0, 19)} UTC` : "not recorded" },
    { title: "Faults", text: faultsText(runs) },
    { title: "Lost writes", text: lostText(runs) },
    { title: "Longest gap", text: gapText(runs) },
  ];
}

/** The facts, and a row for each fault. */
export function linesOfRecord(runs: readonly RecordedDrill[]): string[] {
  if (!hasRecord(runs)) return [];
  const [cluster, date, faults, lost, gap] = recordOf(runs).map(({ text }) => text);
  return [
    ...rows("run", [cluster, `date: ${date}`]),
    ...row("tried", `faults: ${faults}`),
    ...rows("impact", [`lost writes: ${lost}`, `longest gap: ${gap}`, ...impactTable(...runs)]),
  ];
}

function clusterText(run: RecordedDrill): string {
  const tested = testedOf(run);
  const members = (run.cluster?.nodes ?? []).map(({ name }) => memberTitle(name, tested));
  return members.length === 0 ? testedText(tested) : `${testedText(tested)}: ${members.join(", ")}`;
}

function faultsText(runs: readonly RecordedDrill[]): string {
  if (runs.some(({ impacts, operations }) => impacts === undefined && operations > 0)) return "not recorded";
  const faults = runs.flatMap(({ impacts = [] }) => impacts);
  const [command] = runs.flatMap(({ cluster }) => cluster?.procedure?.command ?? []);
  if (command !== undefined) return `the command ${command}, with ${amountText(faults.length, "outage")}`;
  const kinds = [...Map.groupBy(faults, ({ fault }) => fault)].map(
    ([name, { length }]) => `${countText(length)} ${name}`,
  );
  return faults.length === 0 ? "none" : kinds.join(", ");
}

/** A later write of its key can hide a lost one, so a number is a lower bound. */
function lostText(runs: readonly RecordedDrill[]): string {
  const totals = runs.map(({ checks }) =>
    Math.max(0, ...checks.flatMap(({ violations }) => violations.map(({ losses }) => losses?.total ?? 0))),
  );
  const lost = totals.reduce((sum, total) => sum + total, 0);
  if (lost > 0) return `at least ${amountText(lost, "acknowledged write")}`;
  const doubts = runs.flatMap((run) => doubtAboutWrites(run) ?? []);
  if (doubts.length === 0) return "none of the acknowledged writes";
  const part = doubts.length < runs.length ? ` in ${doubts.length} of ${runs.length} runs, none in the others` : "";
  return `unknown${part}: ${[...new Set(doubts)].join("; ")}`;
}

/** A lost write can show in any of these. */
const checksOfData = [
  "durable",
  "convergence",
  "linearizable",
  "replicas",
  "final-reads",
  ...Object.keys(byStoreCheck(() => 0)),
];

/** Undefined if the run shows that no write is lost. Without the final reads, `durable` knows only earlier ones. */
function doubtAboutWrites({ checks }: RecordedDrill): string | undefined {
  const failed = checks.find(({ name, verdict }) => verdict !== "holds" && checksOfData.includes(name));
  if (failed !== undefined) return `the check ${failed.name} is ${failed.verdict}`;
  const ofLosses = checks.some(({ name }) => name === "convergence") ? "convergence" : "durable";
  // Without a known crash, `durable` has still found each write in the final reads.
  const hasRead = (check: CheckResult): boolean => hasEvidence(check) || check.wasNotTried === true;
  const untested = [ofLosses, "final-reads"].find((name) => !checks.some((it) => it.name === name && hasRead(it)));
  return untested && `the check ${untested} was not tested`;
}

function gapText(runs: readonly RecordedDrill[]): string {
  const lengths = runs.flatMap(({ unavailableMs }) => unavailableMs ?? []);
  if (lengths.length === 0) return "not measured";
  const isOpen = runs
    .flatMap(({ impacts = [] }) => impacts)
    .some(({ writeGap }) => typeof writeGap !== "string" && writeGap.bound === "atLeast");
  return `${isOpen ? "at least " : ""}${durationText(Math.max(...lengths))} without an acknowledged write`;
}

/** The known bugs of the tested release of etcd whose symptoms the run shows. They change no verdict. */
export function likelyCausesOf(run: RecordedDrill): { readonly text: string; readonly url: string }[] {
  const { tested, causes = [], impacts = [] } = run;
  if (tested === undefined || (tested.server ?? tested.program) !== "etcd") return [];
  const signs = { causes: causes.map(({ cause }) => cause), hasPause: impacts.some(({ fault }) => fault === "pause") };
  return likelyBugsOf(releasesOf(tested), signs).map(({ issue, what, fixedIn }) => ({
    text: `etcd's known bug ${issue} (${what})${fixedIn.length > 0 ? `, fixed in ${fixedIn.join(", ")}` : ""}`,
    url: `https://github.com/etcd-io/etcd/issues/${issue}`,
  }));
}
