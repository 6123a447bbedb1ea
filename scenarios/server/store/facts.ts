/*
 * Validates the default export of a store file, and derives the plain data that plans and checks need of it.
 */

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
  wholeNumber,
} from "../../shape.ts";
import type { Settings } from "./settings.ts";
import { type Store, storeFaults, storePromises } from "./store.ts";

const storeFunctions = [
  ...(["prepare", "start", "close", "setUp", "isReady", "isLeader"] as const),
  ...(["read", "write", "compareAndSet", "remove", "isNotDone"] as const),
];

/** The data of a store, and the names of its optional functions. */
export interface StoreFacts extends Omit<Store, "connect" | (typeof storeFunctions)[number]> {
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
const storeShape = objectOf(
  {
    nodes: wholeNumber({ min: 1, max: 9 }),
    ports: listOf(name),
    promises: listOf(oneOfTexts(storePromises)),
    connect: aFunction,
  },
  {
    readsAt: oneOfTexts(["each", "leader"]),
    exceptFaults: listOf(oneOfTexts(storeFaults)),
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

function problemOf({ go, start, ports, promises, read, write, compareAndSet }: Store): string | undefined {
  if (go !== undefined && start === undefined) return "store.go: no command uses it; add start";
  if (ports.length === 0 || new Set(ports).size < ports.length) {
    return 'store.ports: give each port one name, such as ["client", "peer"]';
  }
  if (write === undefined && compareAndSet === undefined) return "store: it cannot write; add write or compareAndSet";
  const unread = promises.find((promise) => promise !== "linearizable-writes" && read === undefined);
  if (unread !== undefined) return `store.promises: "${unread}" cannot be checked without read; add read`;
  if (read === undefined && compareAndSet === undefined) {
    return "store: no call shows whether a write took effect, so no check could fail; add read or compareAndSet";
  }
  return promises.includes("linearizable-reads") && !promises.includes("linearizable-writes")
    ? 'store.promises: "linearizable-reads" needs "linearizable-writes"; add it'
    : undefined;
}

export function factsOf(described: Store): StoreFacts {
  const data = Object.entries(described).filter(([, value]) => typeof value !== "function");
  const { nodes, ports, promises } = described;
  const has = storeFunctions.filter((each) => described[each] !== undefined);
  return { ...Object.fromEntries(data), nodes, ports, promises, has };
}

export function finalReadsOf({ has, promises, readsAt }: StoreFacts): FinalReads {
  if (!has.includes("read")) return { keyByKey: "none" };
  const weak = promises.includes("durable") ? "catching-up" : "stale";
  return { keyByKey: promises.includes("linearizable-reads") ? "linearizable" : weak, atLeader: readsAt === "leader" };
}

/** No plan uses this key. */
export const probeKey = "probe";
