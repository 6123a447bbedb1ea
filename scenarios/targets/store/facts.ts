/*
 * Validates the default export of a store file, and derives the plain data that plans and checks need of it.
 */

import { firstDifference } from "../../first-difference.ts";
import { damageKinds } from "../../plan/faults/fault-fields.ts";
import { fileSystemKinds } from "../../plan/hazards.ts";
import type { Baseline, Plan } from "../../plan/plan.ts";
import {
  aFunction,
  describeValue,
  either,
  isRecord,
  issueText,
  listOf,
  name,
  namedOf,
  objectOf,
  oneOfTexts,
  type Shape,
  satisfying,
  trueOrFalse,
  type ValidationIssue,
  wholeNumber,
} from "../../shape.ts";
import {
  type WorkloadMethod,
  workloadFields,
  workloadFunctions,
  workloadMethods,
  workloads,
  workloadsOf,
} from "../../workloads/index.ts";
import { lastingPromiseOf, lastingPromises, type Offer, type Probes } from "../../workloads/workload.ts";
import { contractFields, contractOf, excepts } from "./contract.ts";
import { coreShape, fieldsOfProcesses } from "./core.ts";
import { type Settings, textsOfSettings, type VariedSettings } from "./settings.ts";
import type { Store, StoreNode } from "./store.ts";

const storeFunctions = [
  ...(["prepare", "initialize", "start", "close", "setUp", "isReady", "isLeader", "restore", "isNotDone"] as const),
  ...workloadMethods,
];
export const storePromises = [...workloads.flatMap(({ promises }) => promises), ...lastingPromises, "raft"];

/** The data of a store, and the names of its optional functions. */
export interface StoreFacts
  extends Omit<Store, "nodes" | "connect" | "core" | "operations" | "invariants" | (typeof storeFunctions)[number]>,
    Pick<Offer, "hasEdits">,
    Pick<
      Baseline,
      | "withoutFailover"
      | "withoutDeletes"
      | "keepsUtf8"
      | "withoutUtf8"
      | "itemBytesMax"
      | "refusedValue"
      | "writesAtEachNode"
    > {
  /** Of all groups together. */
  readonly nodes: number;
  /** The group of each node. Absent: the file names none. */
  readonly groups?: readonly string[];
  readonly isCore?: true;
  /** Their names. */
  readonly operations?: readonly string[];
  readonly invariants?: readonly string[];
  readonly varied?: VariedSettings;
  readonly has: readonly (typeof storeFunctions)[number][];
}

const word: Shape = (value, place) => (typeof value === "number" || value === "" ? undefined : name(value, place));
export const commandShape = listOf(word);
const nodesMax = 9;
const nodeCount = wholeNumber({ min: 1, max: nodesMax });
const logPattern = satisfying(
  (value) => typeof value === "string" && !/^$|^\/|\/$|\*\*|(?:^|\/)\.\.(?:\/|$)/.test(value),
  "names no files in a node's directory",
  'give a relative path without ".." and "**", such as "logs/*.log"',
);
const goPackages: Shape = (value, place) => {
  if (!isRecord(value) || Object.keys(value).length === 0) {
    return { place, problem: "it names no command", remedy: 'write { kv: "./cmd/kv" }' };
  }
  const path = Object.keys(value).find((command) => !/^\w[\w.+-]*$/.test(command));
  if (path !== undefined) {
    return { place, problem: `"${path}" is no name of a program`, remedy: "use one such as kv, here and in start" };
  }
  const wrong = Object.entries(value).find(([, source]) => typeof source !== "string" || !goPackage.test(source));
  return (
    wrong && {
      place: `${place}.${wrong[0]}`,
      problem: `${describeValue(wrong[1])} is no Go package`,
      remedy: 'give a folder, such as "./cmd/kv", or a package with its version, such as "example.com/kv@v1.2.0"',
    }
  );
};
const goPackage = /^(?:\.\.?|\.{0,2}\/.*|\w[^\s@]*@[^\s@]+)$/;
/** A function without a client is derived from other parts of the file. */
const isOfFile = (method: string) =>
  workloadMethods.every((it) => it !== method || workloadFunctions[it].takes !== "no client");
const storeShape = objectOf(
  {
    nodes: either({ yes: namedOf(nodeCount), no: nodeCount }, (it) => isRecord(it) && Object.keys(it).length > 0),
    ports: listOf(name),
    promises: listOf(oneOfTexts(storePromises)),
    connect: aFunction,
  },
  {
    clientsAt: listOf(name),
    fileSystem: oneOfTexts(fileSystemKinds),
    readsAt: oneOfTexts(["each", "leader", "forwarded"]),
    survivesDamage: listOf(oneOfTexts(damageKinds)),
    operations: namedOf(aFunction),
    invariants: namedOf(aFunction),
    failoverMs: wholeNumber({ min: 100, max: 60_000 }),
    version: commandShape,
    install: name,
    logs: listOf(logPattern),
    go: goPackages,
    inProcess: trueOrFalse,
    core: coreShape,
    absent: listOf(name),
    allowErrors: listOf(name),
    ...Object.fromEntries(storeFunctions.filter(isOfFile).map((each) => [each, aFunction])),
    ...workloadFields,
    ...contractFields,
  },
);

/**
 * @param exported the exports of the file
 * @param settings those with which the file was evaluated
 * @throws an error that names the wrong part
 */
export function validStore(exported: { readonly default?: Store }, settings: Settings): Store {
  if (exported.default === undefined)
    throw new Error("the file has no default export; write: export default store({ … })");
  const described = completedCore(exported.default);
  const given = isRecord(described) && Object.entries(described).filter(([, value]) => value !== undefined);
  const issue = storeShape(given ? Object.fromEntries(given) : described, "store");
  if (issue !== undefined) throw new Error(issueText(withExample(issue)));
  const expanded = expandedStore(described);
  const problem = settings.problem ?? problemOf(expanded);
  if (problem !== undefined) throw new Error(problem);
  // `factsOf` takes it with the other data.
  return settings.varied === undefined ? expanded : Object.assign({ varied: settings.varied }, expanded);
}

const neededFields = new Map([
  ["store.nodes", "the number of nodes, such as nodes: 3"],
  ["store.ports", 'a name for each port of a node, such as ports: ["client", "peer"]'],
  ["store.promises", 'what the server guarantees, such as promises: ["linearizable-reads"]'],
  ["store.connect", "a function that returns the client of a node, which each call then gets as its first argument"],
]);

function withExample(issue: ValidationIssue): ValidationIssue {
  const example = issue.problem === "is missing" ? neededFields.get(issue.place) : undefined;
  return example === undefined ? issue : { ...issue, remedy: `add ${example}` };
}

/** Gives a file with a core the fields that all other code expects. Its world replaces the two functions. */
function completedCore(described: Store): Store {
  if (!isRecord(described) || described.core === undefined) return described;
  const foreign = fieldsOfProcesses.find((field) => described[field] !== undefined);
  if (foreign !== undefined) {
    const remedy = foreign === "isLeader" || foreign === "start" ? "move it into core" : "remove it";
    throw new Error(`store.${foreign}: a file with a core has no processes and no connections; ${remedy}`);
  }
  const refuse = (): never => {
    throw new Error("a core runs only in the simulator");
  };
  return { ...described, ports: ["messages"], connect: refuse, ...(described.core?.isLeader && { isLeader: refuse }) };
}

/** Replaces the parts of a file that hold several functions, such as its model, by those that a world calls. */
export const expandedStore = <Of extends Store>(described: Of): Of =>
  Object.assign(
    Object.create(Object.getPrototypeOf(described)),
    described,
    ...workloads.map((workload) => workload.expand?.(described)),
  );

function problemOf(described: Store): string | undefined {
  const { go, start, ports } = described;
  if (go !== undefined && start === undefined) return "store.go: no command uses it; add start";
  if (described.inProcess && go !== undefined) return "store.inProcess: it is for JavaScript; remove it, or remove go";
  if (!described.inProcess && described.absent !== undefined)
    return "store.absent: only the machines of inProcess lack files and programs; remove it";
  if (ports.length === 0 || new Set(ports).size < ports.length) {
    return 'store.ports: give each port one name, such as ["client", "peer"]';
  }
  const facts = factsOf(described);
  return groupProblemOf(facts) ?? faultProblemOf(facts) ?? workloadProblemOf(facts);
}

function groupProblemOf({ nodes, groups, clientsAt }: StoreFacts): string | undefined {
  if (nodes > nodesMax) return `store.nodes: its groups have ${nodes} nodes; give at most ${nodesMax}`;
  if (clientsAt === undefined) return undefined;
  if (groups === undefined) return "store.clientsAt: the file has no groups; write nodes: { storage: 3, proxy: 1 }";
  const remedy = `use some of ${[...new Set(groups)].join(", ")}`;
  if (clientsAt.length === 0) return `store.clientsAt: it names no group; ${remedy}`;
  const unknown = clientsAt.find((group) => !groups.includes(group));
  return unknown && `store.clientsAt: nodes has no group "${unknown}"; ${remedy}`;
}

function faultProblemOf(store: StoreFacts): string | undefined {
  const { has, operations, promises, survivesDamage = [] } = store;
  if (has.includes("restore") && !operations)
    return "store.restore: no operation needs it; add operations, or remove it";
  if (survivesDamage.length === 0) return undefined;
  if (positionsByGroup(store).some(({ length }) => length < 3)) {
    return `store.survivesDamage: only a minority is damaged, so it needs three nodes${store.groups ? " in each group" : ""}`;
  }
  if (!lastingPromiseOf({ promises }))
    return 'store.survivesDamage: no check would show a loss; also promise "durable"';
  return excepts(store, "kill")
    ? 'store.survivesDamage: a node is killed for its damage; remove "kill" from except'
    : undefined;
}

function workloadProblemOf(store: StoreFacts): string | undefined {
  const offered = workloadsOf(store);
  const lasting = offered.filter(({ finalWritesOf }) => finalWritesOf !== undefined);
  const promised = lastingPromiseOf(store);
  if (offered.length > 0 && lasting.length === 0 && promised !== undefined) {
    if (store.hasEdits)
      return `store.promises: "${promised}" is about keys and lists, and afterHealing compares the edits; add write and read, or remove it`;
    return `store.promises: "${promised}" does not apply to ${offered[0]?.needs}, whose own check shows a loss; remove it`;
  }
  const problems = workloads.map((workload) => {
    const own = workload.problemOf?.(store, lasting.length === 1);
    if (own !== undefined || offered.includes(workload)) return own;
    const remedy = `about ${workload.name}; add ${workload.needs}, or remove it`;
    const field = Object.entries(store).find(([key, value]) => value && workload.fields?.[key] !== undefined);
    const promise = store.promises.find((each) => workload.promises.includes(each));
    return field ? `store.${field[0]}: it is ${remedy}` : promise && `store.promises: "${promise}" is ${remedy}`;
  });
  const choices = workloads.map(({ needs }) => needs).join("; or ");
  return offered.length === 0 ? `store: it cannot write; add ${choices}` : problems.find((it) => it !== undefined);
}

/**
 * Plans and checks follow from the facts with the default settings, so a varied setting must not change them.
 *
 * @param facts with the settings of the plan
 */
export function problemOfVaried(facts: StoreFacts, usual: StoreFacts, planned: Plan["settings"]): string | undefined {
  if (planned === undefined) return undefined;
  const [now, before] = [new Map(Object.entries(facts)), new Map(Object.entries(usual))];
  const changed = [...now.keys(), ...before.keys()].find((key) => firstDifference(now.get(key), before.get(key)));
  const values = textsOfSettings({ settings: planned });
  const what =
    changed === "has" ? "the functions of the store" : changed === "varied" ? "the settings" : `store.${changed}`;
  return (
    changed &&
    `${values.join(",")} changes ${what}; a setting that varies may only change what functions do, so remove its option varies`
  );
}

export function factsOf(described: Store): StoreFacts {
  const data = Object.entries(described).filter(
    ([key, value]) => typeof value !== "function" && key !== "core" && !(key in contractFields),
  );
  const { nodes, ports, promises, operations, invariants } = described;
  const has = storeFunctions.filter((each) => Reflect.get(described, each) !== undefined);
  return {
    ...Object.fromEntries(data),
    ...contractOf(described),
    ...countsOf(nodes),
    ports,
    promises,
    has,
    ...(described.core && { isCore: true }),
    ...(operations && { operations: Object.keys(operations) }),
    ...(invariants && { invariants: Object.keys(invariants) }),
  };
}

function countsOf(nodes: Store["nodes"]): Pick<StoreFacts, "nodes" | "groups"> {
  if (typeof nodes === "number") return { nodes };
  const groups = Object.entries(nodes).flatMap(([group, length]) => Array.from({ length }, () => group));
  return { nodes: groups.length, groups };
}

/** What the functions of the file know of the node at that position, apart from its addresses and its directory. */
export function identityAt({ groups }: Pick<StoreFacts, "groups">, position: number): Pick<StoreNode, "id" | "group"> {
  const group = groups?.[position];
  return { id: position + 1, ...(group !== undefined && { group }) };
}

/** The names of the file's checks that read the states of the nodes. */
export function checksOfStates(store: StoreFacts): readonly string[] {
  const stated = [
    ...(store.promises.includes("raft") ? ["raft"] : []),
    ...(store.invariants ? ["own-invariants"] : []),
  ];
  return stated.filter((check) => !excepts(store, check));
}

/** Whether no answer may depend on the node that gives it. */
export const isLinearizable = ({ promises, has, hasEdits }: StoreFacts): boolean =>
  promises.includes("linearizable-reads") || (has.includes("model") && !hasEdits && !has.includes("read"));

/** Without groups, all nodes form one. */
export function positionsByGroup({ nodes, groups = [] }: StoreFacts): readonly (readonly number[])[] {
  const all = Array.from({ length: nodes }, (_, position) => position);
  return [...new Set(all.map((at) => groups[at]))].map((group) => all.filter((at) => groups[at] === group));
}

/** Whether the node at that position gets the calls of the workloads. */
export const takesCalls = ({ groups, clientsAt }: StoreFacts, position: number): boolean =>
  clientsAt?.includes(groups?.[position] ?? "") ?? true;

/** No plan uses this key. */
export const probeKey = "probe";

/** The probes of all workloads, as far as the store has their functions. `mark` ends each written value. */
export function probesOf(store: Offer, key = probeKey, mark = ""): Probes<WorkloadMethod> {
  const all = workloadsOf(store).map((workload) => workload.probesOf(key, store, mark));
  const of = (kind: "reads" | "writes" | "rewrites") =>
    all.flatMap((probes) => probes[kind]).filter(({ method }) => store.has.includes(method));
  return { keys: all.flatMap(({ keys }) => keys), reads: of("reads"), writes: of("writes"), rewrites: of("rewrites") };
}

/** The call that shows whether a node answers reads. Undefined if the store has none. */
export const probeReadOf = (store: Offer, key = probeKey) => probesOf(store, key).reads[0];
