/*
 * Validates the default export of a store file, and derives the plain data that plans and checks need of it.
 */

import type { ListPromises } from "../../history/history.ts";
import { damageKinds } from "../../plan/fault-fields.ts";
import type { FinalReads } from "../../session/final.ts";
import {
  aFunction,
  describeValue,
  isRecord,
  issueText,
  listOf,
  name,
  objectOf,
  oneOfTexts,
  type Shape,
  trueOrFalse,
  wholeNumber,
} from "../../shape.ts";
import type { Settings } from "./settings.ts";
import { keyPromises, listPromises, type Store, storeFaults, storePromises } from "./store.ts";

const storeFunctions = [
  ...(["prepare", "start", "close", "setUp", "isReady", "isLeader", "restore"] as const),
  ...(["read", "write", "compareAndSet", "append", "readAll", "remove", "isNotDone"] as const),
];

/** The data of a store, and the names of its optional functions. */
export interface StoreFacts extends Omit<Store, "connect" | "operations" | (typeof storeFunctions)[number]> {
  /** Their names. */
  readonly operations?: readonly string[];
  readonly has: readonly (typeof storeFunctions)[number][];
}

const word: Shape = (value, place) => (typeof value === "number" || value === "" ? undefined : name(value, place));
export const commandShape = listOf(word);
const milliseconds = wholeNumber({ min: 100, max: 600_000 });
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
const namedFunctions: Shape = (value, place) => {
  if (!isRecord(value) || Object.keys(value).length === 0) {
    return { place, problem: "it names no function", remedy: "write { snapshot: (client) => … }" };
  }
  return Object.entries(value)
    .map(([key, each]) => name(key, `a name in ${place}`) ?? aFunction(each, `${place}.${key}`))
    .find((issue) => issue !== undefined);
};
const storeShape = objectOf(
  {
    nodes: wholeNumber({ min: 1, max: 9 }),
    ports: listOf(name),
    promises: listOf(oneOfTexts(storePromises)),
    connect: aFunction,
  },
  {
    atLeastOnce: trueOrFalse,
    needsRestartAfterDiskError: trueOrFalse,
    readsAt: oneOfTexts(["each", "leader"]),
    exceptFaults: listOf(oneOfTexts(storeFaults)),
    survivesDamage: listOf(oneOfTexts(damageKinds)),
    operations: namedFunctions,
    failoverMs: wholeNumber({ min: 100, max: 60_000 }),
    startMs: milliseconds,
    version: commandShape,
    install: name,
    go: goPackages,
    ...Object.fromEntries(storeFunctions.map((each) => [each, aFunction])),
  },
);

/**
 * @param exported the exports of the file
 * @param settings those with which the file was evaluated
 * @throws an error that names the wrong part
 */
export function validStore(exported: { readonly default?: Store }, settings: Settings): Store {
  const described = exported.default;
  if (described === undefined) throw new Error("the file has no default export; write: export default store({ … })");
  const given = isRecord(described) && Object.entries(described).filter(([, value]) => value !== undefined);
  const issue = storeShape(given ? Object.fromEntries(given) : described, "store");
  const problem = issue === undefined ? (settings.problem ?? problemOf(described)) : issueText(issue);
  if (problem !== undefined) throw new Error(problem);
  return described;
}

function problemOf(described: Store): string | undefined {
  const { go, start, ports, promises, read, write, compareAndSet, append } = described;
  if (go !== undefined && start === undefined) return "store.go: no command uses it; add start";
  if (ports.length === 0 || new Set(ports).size < ports.length) {
    return 'store.ports: give each port one name, such as ["client", "peer"]';
  }
  const other = faultProblemOf(described) ?? listProblemOf(described);
  if (other !== undefined) return other;
  if (write === undefined && compareAndSet === undefined) {
    if (append === undefined) return "store: it cannot write; add write or compareAndSet, or append for a list";
    if (read !== undefined) return "store.read: no call writes a key; add write or compareAndSet, or remove read";
    const ofKeys = keyPromises.find((promise) => promises.includes(promise));
    return ofKeys && `store.promises: "${ofKeys}" is about keys; for lists, use ${listPromises.join(", ")} or durable`;
  }
  const needRead = ["linearizable-reads", ...(append === undefined ? ["durable"] : [])];
  const unread = promises.find((promise) => needRead.includes(promise) && read === undefined);
  if (unread !== undefined) return `store.promises: "${unread}" cannot be checked without read; add read`;
  if (read === undefined && compareAndSet === undefined) {
    return "store: no call shows whether a write took effect, so no check could fail; add read or compareAndSet";
  }
  return promises.includes("linearizable-reads") && !promises.includes("linearizable-writes")
    ? 'store.promises: "linearizable-reads" needs "linearizable-writes"; add it'
    : undefined;
}

function faultProblemOf({ nodes, promises, survivesDamage = [], exceptFaults = [], ...rest }: Store) {
  if (rest.restore && !rest.operations) return "store.restore: no operation needs it; add operations, or remove it";
  if (survivesDamage.length === 0) return undefined;
  if (nodes < 3) return "store.survivesDamage: only a minority is damaged, so it needs three nodes";
  if (!promises.includes("durable")) return 'store.survivesDamage: no check would show a loss; also promise "durable"';
  return exceptFaults.includes("kill")
    ? 'store.survivesDamage: a node is killed for its damage; remove "kill" from exceptFaults'
    : undefined;
}

function listProblemOf({ promises, atLeastOnce, append, readAll }: Store): string | undefined {
  if (append !== undefined) return readAll ? undefined : "store.append: no call shows its items; add readAll";
  if (readAll !== undefined) return "store.readAll: no call adds an item; add append";
  if (atLeastOnce) return "store.atLeastOnce: it is about lists; add append and readAll, or remove it";
  const promise = listPromises.find((each) => promises.includes(each));
  return promise && `store.promises: "${promise}" is about lists; add append and readAll, or remove it`;
}

export function factsOf(described: Store): StoreFacts {
  const data = Object.entries(described).filter(([, value]) => typeof value !== "function");
  const { nodes, ports, promises, operations } = described;
  const has = storeFunctions.filter((each) => described[each] !== undefined);
  return {
    ...Object.fromEntries(data),
    nodes,
    ports,
    promises,
    has,
    ...(operations && { operations: Object.keys(operations) }),
  };
}

export const hasKeys = ({ has }: Pick<StoreFacts, "has">): boolean =>
  has.includes("write") || has.includes("compareAndSet");

/** A total order includes that of each client. */
export function listPromisesOf({ promises, atLeastOnce }: Pick<StoreFacts, "promises" | "atLeastOnce">): ListPromises {
  const order = (["total", "client"] as const).find((each) => promises.includes(`${each}-order`));
  return {
    ...(order && { order }),
    ...(!promises.includes("fresh-lists") && { stale: true }),
    ...(atLeastOnce && { duplicates: true }),
  };
}

export function finalReadsOf(store: StoreFacts): FinalReads {
  const { has, promises, readsAt } = store;
  const isDurable = promises.includes("durable");
  const reads = promises.includes("linearizable-reads") ? "linearizable" : isDurable ? "catching-up" : "stale";
  const lists = { promises: listPromisesOf(store), catchesUp: isDurable && !promises.includes("fresh-lists") };
  return {
    keyByKey: has.includes("read") ? reads : "none",
    atLeader: readsAt === "leader",
    ...(has.includes("append") && { lists }),
  };
}

/** No plan uses this key. */
export const probeKey = "probe";
/** Many stores have one space of names for keys and lists. */
export const probeListOf = (key: string): string => `${key}-list`;

/** The call that shows whether a node answers reads, with its key or list. Undefined if the store has none. */
export function probeReadOf({ has }: Pick<StoreFacts, "has">, key = probeKey) {
  if (has.includes("read")) return ["read", key] as const;
  return has.includes("readAll") ? (["readAll", probeListOf(key)] as const) : undefined;
}
