/*
 * The functions of a store file that a world calls: how each is called, and which results it may have.
 */
import { describeValue, requireShape } from "../../shape.ts";
import { commandShape } from "./facts.ts";
import type { Store, StoreNode, StoreNodes } from "./store.ts";

interface Context {
  readonly store: Store;
  readonly node: StoreNode;
  readonly nodes: StoreNodes;
  /** Undefined for a function that needs none. */
  readonly client: unknown;
}

export interface StoreFunction<Args extends readonly unknown[], Value> {
  readonly needsClient: boolean;
  readonly invoke: (context: Context, ...args: Args) => unknown;
  /**
   * @param connection the number of the client
   * @throws TypeError if the result is a mistake of the file; another error if the call has failed
   */
  readonly checked: (result: unknown, connection: number) => Value;
}

const withClient = <Args extends readonly unknown[], Value>(
  invoke: (context: Context, ...args: Args) => unknown,
  checked: (result: unknown, connection: number) => Value,
): StoreFunction<Args, Value> => ({ needsClient: true, invoke, checked });

const ignored = (): undefined => undefined;

const rows = {
  prepare: { ...withClient(({ store, node, nodes }) => store.prepare?.(node, nodes), ignored), needsClient: false },
  start: { ...withClient(({ store, node, nodes }) => store.start?.(node, nodes), commandsOf), needsClient: false },
  connect: withClient(ignored, ignored),
  setUp: withClient(({ store, client, nodes }) => store.setUp?.(client, nodes), ignored),
  isReady: withClient(({ store, client, node, nodes }) => store.isReady?.(client, node, nodes), trueOrFalse),
  isLeader: withClient(({ store, client, node }) => store.isLeader?.(client, node), trueOrFalse),
  read: withClient(({ store, client }, key: string) => store.read?.(client, key), textOrMissing),
  write: withClient(({ store, client }, key: string, value: string) => store.write?.(client, key, value), notFalse),
  compareAndSet: withClient(
    ({ store, client }, key: string, expected: string | undefined, value: string) =>
      store.compareAndSet?.(client, key, expected, value),
    wroteOrNot,
  ),
  append: withClient(
    ({ store, client }, list: string, item: string) => store.append?.(client, list, item),
    (result, connection) => notFalse(result) ?? connection,
  ),
  readAll: withClient(({ store, client }, list: string) => store.readAll?.(client, list), itemsOf),
  operation: withClient(
    ({ store, client, node, nodes }, name: string) => store.operations?.[name]?.(client, node, nodes),
    notFalse,
  ),
  restore: withClient(({ store, client, node, nodes }) => store.restore?.(client, node, nodes), notFalse),
  remove: withClient(({ store, client }, key: string) => store.remove?.(client, key), ignored),
};

type Rows = typeof rows;
export type StoreMethod = keyof Rows;
export type ArgsOf<Name extends StoreMethod> = {
  [Each in StoreMethod]: Rows[Each] extends StoreFunction<infer Args, unknown> ? Args : never;
}[Name];
export type ValueOf<Name extends StoreMethod> = ReturnType<Rows[Name]["checked"]>;

export const storeFunctions: { readonly [Name in StoreMethod]: StoreFunction<ArgsOf<Name>, ValueOf<Name>> } = rows;

function commandsOf(result: unknown): string[][] {
  const commands = (Array.isArray(result) && Array.isArray(result[0]) ? result : [result]) as readonly unknown[][];
  for (const command of commands) requireShape(commandShape, command, "its command");
  if (commands.some(({ length }) => length === 0)) throw new TypeError("its command is empty; name a program");
  return commands.map((command) => command.map(String));
}

function trueOrFalse(result: unknown): boolean {
  if (typeof result === "boolean") return result;
  throw new TypeError(`it returned ${describeValue(result)}; return true or false`);
}

function wroteOrNot(result: unknown): boolean | "stale" {
  if (typeof result === "boolean" || result === "stale") return result;
  throw new TypeError(`it returned ${describeValue(result)}; return true or false, or "stale"`);
}

/** Returns a copy, because the file may change its array later. */
function itemsOf(result: unknown): string[] {
  const remedy = "return an array of strings, which is empty for a missing list";
  if (!Array.isArray(result)) throw new TypeError(`it returned ${describeValue(result)}; ${remedy}`);
  return Array.from(result, (item: unknown) => {
    if (typeof item === "string") return item;
    throw new TypeError(`it returned the item ${describeValue(item)}; ${remedy}`);
  });
}

function textOrMissing(result: unknown): string | undefined {
  const value = result ?? undefined;
  if (value === undefined || typeof value === "string") return value;
  throw new TypeError(`it returned ${describeValue(value)}; return a string, or undefined for a missing key`);
}

/** Some clients report a refusal with false. As an acknowledgement, it would become a lost write. */
function notFalse(result: unknown): undefined {
  if (result === false) throw new Error("it returned false");
  return undefined;
}
