/*
 * Reads and writes plan files. A plan is written with one part a line, so that it can be edited and compared. The
 * reader reports each mistake with its place and remedy. It corrects nothing: a plan runs as written or not at all.
 */

import { unreachable } from "../../core/index.ts";
import { nestingMax, nestingProblem } from "../../core/text.ts";
import { describeValue, isRecord, issueText, type ValidationIssue } from "../shape.ts";
import { toolVersion } from "../version.ts";
import { checkNames } from "./checks.ts";
import type { AcceptedNames } from "./faults/fault-fields.ts";
import { roles } from "./faults/fault-fields.ts";
import { type Fault, faultTable, type LinkParameters } from "./faults/faults.ts";
import { anyClient, anyNode } from "./faults/messages.ts";
import { presentMachine, splitMachine } from "./machine-label.ts";
import {
  coreTarget,
  type FolderTarget,
  type Plan,
  planFormat,
  planVersion,
  type RecordedRun,
  type StoreTarget,
} from "./plan.ts";
import { planShape } from "./plan-shape.ts";
import { type StepPlan, stepPlanFormat } from "./step-plan.ts";

/** The releases that wrote a plan file. Plans are hashed and compared, so they must not keep these fields. */
export interface Releases {
  /** Release 0.1.0 did not record it. */
  readonly tool?: string;
  /** The Node that made the run, such as "26.10.0". Only the files of a run have it. */
  readonly node?: string;
  /** The label of the simulated machine. Only the plan of a simulated program has it. */
  readonly machine?: number;
}

/** A plan as files have it. The fields that are present tell the kind of its target. */
export type StoredPlan = Omit<Plan, "target"> &
  RecordedRun &
  Partial<Omit<StoreTarget, "kind"> & Omit<FolderTarget, "kind">>;

/** The plan of a small scope has no target, so this function and `toStored` leave it as it is. */
export const fromStored = (stored: StoredPlan | StepPlan): (Plan | StepPlan) & RecordedRun =>
  stored.format === stepPlanFormat ? stored : withTarget(stored);

function withTarget({ builds, store, folder, commands, ...plan }: StoredPlan): Plan & RecordedRun {
  if (folder && commands) return { ...plan, target: { kind: "folder", folder, commands } };
  if (store) return { ...plan, target: { kind: "store", store, builds: builds ?? [] } };
  return { ...plan, target: builds ? { kind: "etcd", builds } : coreTarget };
}

export function toStored(given: Plan | StepPlan): StoredPlan | StepPlan {
  if (given.format === stepPlanFormat) return given;
  const { target, ...plan } = given;
  switch (target.kind) {
    case "core":
      return plan;
    case "etcd":
      return { ...plan, builds: target.builds };
    case "store":
      return { ...plan, store: target.store, builds: target.builds };
    case "folder":
      // An empty list marks the plan of a simulated folder.
      return { ...plan, commands: target.commands, ...(target.folder.native && { builds: [] }), folder: target.folder };
    default:
      return unreachable(target);
  }
}

/**
 * Whether the plan was made for the simulator. No file names its world. But only the simulator plans how long a sync
 * takes. The plans of a folder have that time in both worlds, and only the simulator records their processor.
 */
export const isSimulated = ({ syncMs, target }: Plan): boolean =>
  target.kind === "folder" ? target.folder.native !== undefined : syncMs.max > 0;

/** A valid plan, or an error that names the place and the remedy. */
export type PlanReading<Kind = Plan> =
  | ({ readonly ok: true; readonly plan: Kind & RecordedRun } & Releases)
  /** One sentence: place, problem, remedy. */
  | { readonly ok: false; readonly error: string };

/** Reads the text of a plan file. */
export const parsePlan = (text: string): PlanReading => parsePlanWith(text, checkStored);

/** Reads the text of a plan file of any kind. An error names both releases if another one wrote the file. */
export function parsePlanWith<Kind>(text: string, check: (value: unknown) => PlanReading<Kind>): PlanReading<Kind> {
  const parsed = parseJson(text);
  if (!parsed.ok) return { ok: false, error: issueText(parsed.issue) };
  const { plan, ...releases } = splitReleases(parsed.value);
  const reading = check(plan);
  if (reading.ok) return { ...reading, ...releases };
  const { tool = toolVersion } = releases;
  if (tool === toolVersion) return reading;
  return { ok: false, error: `${reading.error} (${tool} wrote this file, and this is ${toolVersion})` };
}

/** Takes the releases out of a file's content. A value that is no text stays, so that the check of the plan names it. */
export function splitReleases<Content>(content: Content): { readonly plan: Content } & Releases {
  if (!isRecord(content)) return { plan: content };
  const { fields, ...label } = splitMachine(content);
  const { tool, node, ...rest } = fields;
  const releases = { ...(typeof tool === "string" && { tool }), ...(typeof node === "string" && { node }) };
  const others = Object.entries({ tool, node }).filter(([, value]) => value !== undefined && typeof value !== "string");
  return { plan: { ...rest, ...Object.fromEntries(others) } as Content, ...releases, ...label };
}

/** Validates a plan as the reader of its file would. */
export const checkPlan = (plan: Plan): PlanReading => checkStored(toStored(plan));

/** Validates a value parsed from JSON: its shape, and the references between its parts. */
export function checkStored(value: unknown): PlanReading {
  const firstIssue = originIssue(value) ?? depthIssue(value) ?? planShape(value, "plan");
  if (firstIssue !== undefined) return { ok: false, error: issueText(firstIssue) };
  const stored = value as StoredPlan; // the shape was checked above
  const plan = withTarget(stored);
  const issue = kindIssue(stored) ?? membersIssue(plan) ?? numbersIssue(plan) ?? faultsIssue(plan) ?? otherIssue(plan);
  return issue === undefined ? { ok: true, plan } : { ok: false, error: issueText(issue) };
}

type Parsed = { readonly ok: true; readonly value: unknown } | { readonly ok: false; readonly issue: ValidationIssue };

export function parseJson(text: string): Parsed {
  const tooDeep = nestingProblem(text);
  if (tooDeep !== undefined) {
    return { ok: false, issue: { place: "plan", problem: tooDeep, remedy: "use fewer brackets within brackets" } };
  }
  try {
    return { ok: true, value: JSON.parse(text) };
  } catch (error) {
    const message = error instanceof Error ? error.message : "";
    const position = /position (\d+)/.exec(message)?.[1];
    const unnamed = message.includes("end of JSON input") ? text.length : validTokensEnd(text);
    const endsAt = position === undefined ? unnamed : Math.min(Number(position), text.length);
    const line = text.slice(0, endsAt).split("\n").length;
    const cutOff = endsAt >= text.trimEnd().length;
    const problem = cutOff ? `the JSON ends too early, in line ${line}` : `line ${line} is not valid JSON`;
    const remedy = cutOff ? "copy the whole file again" : "correct that line";
    return { ok: false, issue: { place: "plan", problem, remedy } };
  }
}

/** Returns the position of the first text that is no JSON token, for example a comment. V8 does not always name it. */
function validTokensEnd(text: string): number {
  const token = /\s+|"[^"\\\n]*(?:\\.[^"\\\n]*)*"|-?\d+(?:\.\d+)?(?:[eE][+-]?\d+)?|true|false|null|[[\]{},:]/y;
  let end = 0;
  while (end < text.length && token.test(text)) end = token.lastIndex;
  return end;
}

/** A scenario can build a plan that no reader of files would accept again. */
function depthIssue(value: unknown): ValidationIssue | undefined {
  const fits = (part: unknown, levels: number): boolean =>
    typeof part !== "object" ||
    part === null ||
    (levels > 0 && Object.values(part).every((each) => fits(each, levels - 1)));
  if (fits(value, nestingMax)) return undefined;
  const problem = `nests deeper than the limit of ${nestingMax} levels`;
  return { place: "plan", problem, remedy: "use fewer transactions within transactions" };
}

/** Reports a file of another kind or version first, because its fields would otherwise all be reported as unknown. */
function originIssue(value: unknown): ValidationIssue | undefined {
  if (!isRecord(value)) return undefined;
  if (value["format"] !== planFormat) {
    const problem = `${describeValue(value["format"])} is not ${describeValue(planFormat)}`;
    const remedy =
      value["format"] === stepPlanFormat
        ? "run the plan of a small scope with faultline replay"
        : "give the plan.json of a run";
    return { place: "plan.format", problem, remedy };
  }
  const { version } = value;
  if (typeof version === "number" && version !== planVersion) {
    const age = version > planVersion ? "newer" : "older";
    return {
      place: "plan.version",
      problem: `${version} is ${age} than the version ${planVersion} this program reads`,
      remedy: "use the program that wrote it, or generate the plan again from its scenario and seed",
    };
  }
  return undefined;
}

// ---- parts against one another ---------------------------------------------------------------------------------

function kindIssue({ store, folder, commands }: StoredPlan): ValidationIssue | undefined {
  if (store && folder) return { place: "plan.store", problem: "stands beside plan.folder", remedy: "remove one" };
  if ((folder === undefined) === (commands === undefined)) return undefined;
  return {
    place: folder ? "plan.commands" : "plan.folder",
    problem: "is missing",
    remedy: "give the plan.json of a run",
  };
}

function membersIssue({ members }: Plan): ValidationIssue | undefined {
  const place = "plan.members";
  if (members.every((member) => member.joins === true))
    return { place, problem: "is empty", remedy: "name at least one member" };
  const seen = new Set<string>();
  for (const [position, { name }] of members.entries()) {
    const own = `${place}[${position}].name`;
    if (roles.includes(name) || name === "all") {
      return {
        place: own,
        problem: `${describeValue(name)} is reserved: faults use it as a target`,
        remedy: "choose another name",
      };
    }
    if (seen.has(name))
      return { place: own, problem: `${describeValue(name)} is used twice`, remedy: "choose another name" };
    seen.add(name);
  }
  return undefined;
}

/** Checks that homes exist, and that client numbers and call ids are unique. */
function numbersIssue(plan: Plan): ValidationIssue | undefined {
  const clients = new Set<number>();
  const calls = new Set<number>();
  const lists = [
    { place: "plan.clients", owners: plan.clients },
    { place: "plan.watches", owners: plan.watches },
  ] as const;
  for (const { place, owners } of lists) {
    for (const [position, { client, home }] of owners.entries()) {
      const own = `${place}[${position}]`;
      if (home >= plan.members.length) {
        const problem = `${home} is not the position of one of the ${plan.members.length} members`;
        return { place: `${own}.home`, problem, remedy: `write a number in 0..${plan.members.length - 1}` };
      }
      if (clients.has(client)) return duplicateIssue(`${own}.client`, client, "clients and watches");
      clients.add(client);
    }
  }
  for (const [position, client] of plan.clients.entries()) {
    for (const [turn, { id }] of client.calls.entries()) {
      if (calls.has(id))
        return duplicateIssue(`plan.clients[${position}].calls[${turn}].id`, id, "calls of all clients");
      calls.add(id);
    }
  }
  return undefined;
}

const duplicateIssue = (place: string, value: number, owners: string): ValidationIssue => ({
  place,
  problem: `${value} is used twice`,
  remedy: `give each of the ${owners} a number of its own`,
});

/**
 * Checks that faults occur in the safety phase, name existing members, and restore only disk copies that were made
 * before.
 */
function faultsIssue(plan: Plan): ValidationIssue | undefined {
  const { safetyMs } = plan.phases;
  for (const [position, { fault, atMs }] of plan.faults.entries()) {
    const place = `plan.faults[${position}].fault`;
    if (atMs >= safetyMs) {
      const problem = `${atMs} is not before the end of the safety phase at ${safetyMs}, so the fault would never happen`;
      return { place: `plan.faults[${position}].atMs`, problem, remedy: "move it, remove it, or lengthen the phase" };
    }
    const issue = targetIssue(plan, fault, place) ?? labelIssue(plan, { fault, atMs, place });
    if (issue !== undefined) return issue;
    if (fault.fault === "linkLaw") {
      const parametersIssue = delaysIssue(fault.law, `${place}.law`);
      if (parametersIssue !== undefined) return parametersIssue;
    }
  }
  return undefined;
}

/** Checks the names in each field that names members. */
function targetIssue(plan: Plan, fault: Fault, place: string): ValidationIssue | undefined {
  const { fields } = faultTable[fault.fault];
  const values: { readonly [field: string]: unknown } = fault;
  for (const [field, { accepts }] of Object.entries(fields)) {
    const issue = accepts && fieldIssue(plan, values[field], `${place}.${field}`, accepts);
    if (issue !== undefined) return issue;
  }
  return fault.fault === "partition" ? groupsIssue(plan, fault.groups, `${place}.groups`) : undefined;
}

/** @param value a name, or a list of such values */
function fieldIssue(plan: Plan, value: unknown, place: string, accepts: AcceptedNames): ValidationIssue | undefined {
  if (Array.isArray(value)) {
    return value.map((item, at) => fieldIssue(plan, item, `${place}[${at}]`, accepts)).find(Boolean);
  }
  const name = String(value);
  if (accepts === "joiner") return joinerIssue(plan, name, place);
  if (accepts === "member or all") return memberIssue(plan, name, place, [anyNode]);
  if (accepts === "end of a message") return memberIssue(plan, name, place, [anyNode, anyClient]);
  if (accepts === "target or all" && name === "all") return undefined;
  const others = accepts === "member" ? [] : accepts === "target or self" ? [...roles, "self"] : roles;
  return memberIssue(plan, name, place, others);
}

function groupsIssue(
  { members }: Plan,
  groups: readonly (readonly string[])[],
  place: string,
): ValidationIssue | undefined {
  const seen = new Set<string>();
  for (const [position, group] of groups.entries()) {
    for (const [turn, name] of group.entries()) {
      if (seen.has(name) && name !== "follower") {
        const problem = `${describeValue(name)} is already in a group`;
        return { place: `${place}[${position}][${turn}]`, problem, remedy: "name each member once" };
      }
      seen.add(name);
    }
  }
  const entries = groups.flat().length;
  const followers = groups.flat().filter((name) => name === "follower").length;
  if (followers > 0 && followers === members.length)
    return {
      place,
      problem: `the groups have ${followers} followers, but one member is the leader`,
      remedy: "remove one",
    };
  if (entries <= members.length) return undefined;
  const problem = `the groups have ${entries} names and roles, but the cluster has ${members.length} members`;
  return { place, problem, remedy: 'remove some, or raise cluster.voters; each "follower" is another member' };
}

function memberIssue(plan: Plan, name: string, place: string, others: readonly string[]): ValidationIssue | undefined {
  const known = [...plan.members.map((member) => member.name), ...others];
  return known.includes(name)
    ? undefined
    : { place, problem: `${describeValue(name)} is not a member`, remedy: `write one of ${known.join(", ")}` };
}

function joinerIssue(plan: Plan, name: string, place: string): ValidationIssue | undefined {
  const joiners = plan.members.filter((member) => member.joins === true).map((member) => member.name);
  if (joiners.includes(name)) return undefined;
  const remedy =
    joiners.length === 0 ? "add joins: true to a member of the plan" : `write one of ${joiners.join(", ")}`;
  return { place, problem: `${describeValue(name)} is not a member that joins later`, remedy };
}

function labelIssue(
  plan: Plan,
  { fault, atMs, place }: { readonly fault: Fault; readonly atMs: number; readonly place: string },
): ValidationIssue | undefined {
  if (fault.fault !== "restoreDisk" && fault.fault !== "rollBackDisk") return undefined;
  const { label } = fault;
  const copied = plan.faults.some(
    (other) => other.fault.fault === "copyDisk" && other.fault.label === label && other.atMs <= atMs,
  );
  if (copied) return undefined;
  const problem = `no earlier copyDisk has the label ${describeValue(label)}`;
  return { place: `${place}.label`, problem, remedy: "add one, or remove this fault" };
}

function otherIssue(plan: Plan): ValidationIssue | undefined {
  if (plan.syncMs.min > plan.syncMs.max) {
    const problem = `min ${plan.syncMs.min} is above max ${plan.syncMs.max}`;
    return { place: "plan.syncMs", problem, remedy: "swap them" };
  }
  return delaysIssue(plan.link, "plan.link") ?? coreIssue(plan) ?? checksIssue(plan);
}

function delaysIssue(law: LinkParameters, place: string): ValidationIssue | undefined {
  if (law.minDelayMs <= law.maxDelayMs) return undefined;
  const problem = `minDelayMs ${law.minDelayMs} is above maxDelayMs ${law.maxDelayMs}`;
  return { place, problem, remedy: "swap them" };
}

/**
 * Checks that the core is a quorum, because a healed minority cannot make progress. Members that join later count once
 * a fault adds them.
 */
function coreIssue(plan: Plan): ValidationIssue | undefined {
  const { core } = plan.phases;
  if (core === undefined) return undefined;
  const place = "plan.phases.core";
  const added = new Set(plan.faults.flatMap(({ fault }) => addedBy(fault)));
  const belonging = plan.members.filter(({ name, joins }) => joins !== true || added.has(name));
  const quorum = Math.floor(belonging.length / 2) + 1;
  const issue = fieldIssue(plan, core, place, "member");
  if (issue !== undefined) return issue;
  if (new Set(core).size >= quorum) return undefined;
  const problem = `names ${new Set(core).size} members, fewer than a quorum`;
  return { place, problem, remedy: `name at least ${quorum}, or remove the field to heal all members at once` };
}

function addedBy(fault: Fault): readonly string[] {
  if (fault.fault === "addMember") return [fault.target];
  return fault.fault === "changeMembers" ? [...fault.add, ...fault.addLearners] : [];
}

function checksIssue({ checks, meant }: Plan): ValidationIssue | undefined {
  if (meant !== undefined && !checks.includes(meant.violated)) {
    const problem = `${describeValue(meant.violated)} is not among the checks of the plan`;
    return { place: "plan.meant.violated", problem, remedy: "name one of plan.checks, or remove plan.meant" };
  }
  for (const [position, check] of checks.entries()) {
    if (checkNames.includes(check)) continue;
    const problem = `${describeValue(check)} is not a check`;
    return { place: `plan.checks[${position}]`, problem, remedy: `write one of ${checkNames.join(", ")}` };
  }
  return undefined;
}

// ---- writing ---------------------------------------------------------------------------------------------------

/** Objects and lists up to this length are written on one line. */
const lineMax = 160;

/** Returns the text of a plan file, which also names this release. See `Releases`. */
export function planFileText(plan: Plan | StepPlan, node?: string): string {
  const content = toStored(plan);
  const label = "builds" in content && { machine: presentMachine };
  return `${pretty({ tool: toolVersion, ...(node !== undefined && { node }), ...label, ...content }, "")}\n`;
}

/**
 * Returns a text that depends only on the plan, for hashes and sizes. Small parts take one line, larger ones a line for
 * each of their parts, in the order of plan.ts.
 */
export function serialisePlan(plan: Plan | StepPlan): string {
  return `${pretty(toStored(plan), "")}\n`;
}

/** Saves writing all calls of a plan as one line, at each level, only to learn that the line is too long. */
function hasLongList(value: unknown): boolean {
  if (typeof value !== "object" || value === null) return false;
  return Array.isArray(value)
    ? value.length > lineMax || value.some(hasLongList)
    : Object.values(value).some(hasLongList);
}

function pretty(value: unknown, indent: string): string {
  if (typeof value !== "object" || value === null) return JSON.stringify(value);
  const line = hasLongList(value) ? undefined : JSON.stringify(value);
  if (line !== undefined && indent.length + line.length <= lineMax) return line;
  const inner = `${indent}  `;
  const parts = Array.isArray(value)
    ? value.map((item) => `${inner}${pretty(item, inner)}`)
    : Object.entries(value).map(([field, own]) => `${inner}${JSON.stringify(field)}: ${pretty(own, inner)}`);
  const [open, close] = Array.isArray(value) ? ["[", "]"] : ["{", "}"];
  return `${open}\n${parts.join(",\n")}\n${indent}${close}`;
}
