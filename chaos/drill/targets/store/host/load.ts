/*
 * Runs a compiled store file, and validates its default export.
 */
import {
  aFunction,
  isRecord,
  issueText,
  listOf,
  name,
  objectOf,
  oneOfTexts,
  type Shape,
  wholeNumber,
} from "../../../../../scenarios/shape.ts";
import { type Store, setting, settings, store, storeFaults, storePromises } from "../store.ts";

/** What the file's process gets. */
export interface StoreCode {
  /** An ES module. It takes the exports of "faultline" from `globalThis.faultline`. */
  readonly code: string;
  readonly settings: readonly (readonly [name: string, value: string])[];
}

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
    ...Object.fromEntries(storeFunctions.map((each) => [each, aFunction])),
  },
);

/** @throws the file's own error, or one that names the wrong part */
export async function loadStore(file: StoreCode): Promise<Store> {
  for (const [key, value] of file.settings) settings.given.set(key, value);
  Object.assign(globalThis, { faultline: { store, setting } });
  const exported: { readonly default?: Store } = await import(
    `data:text/javascript;base64,${Buffer.from(file.code).toString("base64")}`
  );
  const described = exported.default;
  if (described === undefined) throw new Error("the file has no default export; write: export default store({ … })");
  const given = isRecord(described) && Object.entries(described).filter(([, value]) => value !== undefined);
  const issue = storeShape(given ? Object.fromEntries(given) : described, "store");
  const problem = issue === undefined ? problemOf(described) : issueText(issue);
  if (problem !== undefined) throw new Error(problem);
  return described;
}

function problemOf({ ports, promises, read, write, compareAndSet }: Store): string | undefined {
  const unknown = [...settings.given.keys()].find((key) => !settings.asked.has(key));
  if (unknown !== undefined) {
    return `it has no setting ${unknown}; ${settings.asked.size === 0 ? "leave it out" : `use ${[...settings.asked].join(" or ")}`}`;
  }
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
