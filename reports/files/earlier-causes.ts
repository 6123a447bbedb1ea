/*
 * Decides whether a directory of an earlier format excuses a finding. It excuses the violation that it can have recorded,
 * and what the run proves to be the same damage.
 *
 * Version 4 had the function of a crash or a panic without its line, and further lines of the log.
 * Version 3 had the last line of a crash, the line of an assertion, one leak of a run, and no evidence for a halt.
 * Versions 1 and 2 also gave a run one cause for all checks of the stored data, and did not tell a crash of all members
 * from that of one.
 */

import { assertionsCheck } from "../../scenarios/drive/assertions.ts";
import { failedFunctionOf } from "../../scenarios/drive/logs/crash-log.ts";
import { causeTextOf, type Finding, recordableCausesOf } from "../../scenarios/findings/causes.ts";
import { compactedRead, deniedWrite, type StoreOnset } from "../../scenarios/findings/circumstances.ts";
import { asRecorded, type Crash, crashTextOf } from "../../scenarios/findings/crashes.ts";
import { type Evidence, storeChecks } from "../../scenarios/findings/store-findings.ts";
import type { AnyPlan } from "../../scenarios/plan/any-plan.ts";
import { fitsMasked } from "../../scenarios/secrets/mask.ts";
import { fileNameOf } from "./run-directory.ts";

export type EarlierRecord = { readonly plan: AnyPlan } & (
  | { readonly version: 1; readonly name: string }
  | { readonly version: 2; readonly cause: string }
  | { readonly version: 3 | 4; readonly cause: string; readonly example: string }
);

export function excuses(record: EarlierRecord, present: Finding): boolean {
  if ("example" in record) return (record.version === 3 ? excusesInVersion3 : excusesInVersion4)(record, present);
  const finding = { ...present, ...asOfVersion3(present) };
  if (!hasCrashOf(record.plan, finding)) return false;
  const recorded = finding.recordedAs?.flatMap(({ check, onset }) => recordedEvidenceOf(check, onset)) ?? [
    withInnermostPlace(finding),
  ];
  if (record.version === 2) return recorded.some((evidence) => causeTextOf(evidence) === record.cause);
  // The name lacks the check of a wrong store, and the place of a crash or an exercise. It can be that of another bug.
  const { rule, place } = finding.violation;
  if (rule === "lost-write" || place !== undefined) return false;
  return recorded.some((evidence) => fileNameOf(causeOfVersion1(evidence)) === record.name);
}

function excusesInVersion4({ cause, example }: { readonly cause: string; readonly example: string }, finding: Finding) {
  const { violation } = finding;
  if (violation.signature === undefined) return recordableCausesOf(finding).some((it) => fitsMasked(cause, it));
  if (violation.signature.earlier === undefined) return false;
  const { reason, others, lines, function: name, literal } = violation.signature.earlier;
  const rule = `${causeTextOf({ ...finding, violation: { ...violation, identity: "" } })}: `;
  const place = name !== undefined && cause.endsWith(` at ${name}`) ? ` at ${name}` : "";
  const words = cause.slice(rule.length, cause.length - place.length);
  if (!cause.startsWith(rule) || !others.every((other) => words.includes(other))) return false;
  const parts = [reason, ...lines].flatMap((line) => line.split("; "));
  // The example has the numbers of an assertion's condition, so the record hides no other of its function.
  if (literal !== undefined && words.startsWith(reason) && !`${example};`.includes(`${literal};`)) return false;
  if (words.split("; ").every((part) => parts.includes(part))) return true;
  return words.startsWith(`${reason}; `) && (name === undefined || place !== "");
}

function asOfVersion3({ check, violation, circumstance, earlierCircumstance = circumstance }: Evidence): Evidence {
  const { identity: _, ...recorded } = violation;
  // It had no words of the member for these.
  const { message: _message, place: _place, ...bare } = recorded;
  return { check, violation: check === "shutdowns" ? bare : recorded, circumstance: earlierCircumstance };
}

function excusesInVersion3({ cause, example }: { readonly cause: string; readonly example: string }, finding: Finding) {
  const { check, violation, origin } = finding;
  const isRecorded = (evidence: Evidence): boolean => causeTextOf(asOfVersion3(evidence)) === cause;
  // The example has the whole message, so the record outlives a change of the line and hides no other assertion.
  if (check === assertionsCheck && example.includes(" broke its assertion ")) {
    return cause.startsWith(`${check}: ${violation.rule}`) && example.includes(` "${violation.message}" `);
  }
  // The simulator recorded a panic that etcd had survived without its message.
  if (violation.rule === "survived-panic" && cause === `${check}: ${violation.rule}`) return true;
  return isRecorded(finding) || (violation.heldBy !== undefined && origin !== undefined && isRecorded(origin));
}

/** Version 2 named the innermost function of a crash, even if that only raised a recovered panic again. */
function withInnermostPlace(evidence: Evidence): Evidence {
  const { check, violation } = evidence;
  const place = check === "members-stay-up" && violation.place && failedFunctionOf(violation.stack ?? "");
  return place ? { ...evidence, violation: { ...violation, place } } : evidence;
}

/** The recorded plan tells whether "one of several members" meant one or all. */
function hasCrashOf(plan: AnyPlan, { circumstance, recordedAs }: Finding): boolean {
  const names: readonly string[] = "faults" in plan ? plan.faults.map(({ fault }) => fault.fault) : [];
  const isOf = (extent: Crash["extent"]): boolean => recordedAs !== undefined && circumstance.includes(extent);
  if (isOf("all members")) return names.includes("killAll");
  if (!isOf("one of several members") || !names.includes("killAll")) return true;
  return names.includes("kill") || names.includes("interrupt");
}

/** None if both a crash and a write can explain the violation: the record of the write would hide a bug of the crash. */
function recordedEvidenceOf(check: string, onset: StoreOnset): Evidence[] {
  const { violation, crashes, splitWrite } = onset;
  if (splitWrite !== undefined && crashes.length > 0) return [];
  const crash = crashTextOf(
    asRecorded(crashes).map((it) => (it.extent === "all members" ? { ...it, extent: "one of several members" } : it)),
  );
  return [{ check, violation, circumstance: onset.circumstanceWith(splitWrite ?? crash) }];
}

/** The cause that version 1 had for a finding with this evidence. For a wrong store, it mostly lacks the rule. */
function causeOfVersion1({ check, violation: { rule, message = "", missed }, circumstance }: Evidence): string {
  if (check === "members-stay-up") {
    const general = message.replace(/\S*\/\S+/g, "PATH").replace(/\b(?:0x)?[0-9a-f]*\d[0-9a-f]*\b/g, "N");
    return `${check}: ${general.slice(0, 100)}`;
  }
  if (storeChecks.includes(check)) {
    const [mechanism] = /after .*/.exec(circumstance) ?? [];
    if (mechanism === compactedRead) return "store: wrong with writing transactions that read old revisions";
    if (mechanism === deniedWrite) return "store: wrong with changing rights";
    return mechanism === undefined ? `store: ${rule} without a crash` : `store: wrong ${mechanism}`;
  }
  if (missed?.beforeProgress || rule === "watch-after-progress" || rule === "watch-progress-back") {
    return "watch: progress out of order with events";
  }
  if (circumstance.startsWith("of a delete")) return `watch: lost ${circumstance.slice("of a ".length)}`;
  return `${check}: ${missed === undefined ? (watchNamesOfVersion1[rule] ?? rule) : "lost events"} ${circumstance}`.trim();
}

const watchNamesOfVersion1: { readonly [rule: string]: string } = {
  "watch-progress-early": "progress before the start revision",
  "watch-before-start": "events before the start revision",
  "watch-repeat": "repeated events",
  "watch-order": "repeated events",
};
