/*
 * The functions of a store file that a world calls: how each is called, and which results it may have.
 */

import { describeValue, requireShape } from "../../shape.ts";
import { type WorkloadMethod, workloadFunctions, workloadMethods } from "../../workloads/index.ts";
import { type Invocation, notFalse, type Wait } from "../../workloads/workload.ts";
import { commandShape } from "./facts.ts";
import type { Store, StoreNode, StoreNodes } from "./store.ts";

interface Context {
  readonly store: Store;
  readonly node: StoreNode;
  readonly nodes: StoreNodes;
  /** Undefined for a function that needs none. */
  readonly client: unknown;
  readonly wait: Wait | undefined;
  readonly detoursOf?: ((call: TracedCall) => unknown) | undefined;
  readonly dropClient?: ((drop: ClientDrop) => unknown) | undefined;
}

/** The fault `dropClient`, with the nodes of its target. */
export interface ClientDrop {
  readonly nodes: readonly StoreNode[];
  readonly count: number;
  readonly forMs: number;
}

/** A call that a world makes with a new client, to see which nodes that client contacts. */
export interface TracedCall extends Pick<Context, "store" | "node" | "nodes"> {
  readonly invoke: (client: unknown) => unknown;
  /** No other call has this text. */
  readonly key: string;
  readonly limitMs: number;
}

export interface StoreFunction<Args extends readonly unknown[], Value> {
  readonly needsClient: boolean;
  /** A mistake in its code is only an error of the call, and no failure of the file. */
  readonly allowsMistakes?: true;
  readonly invoke: (context: Context, ...args: Args) => unknown;
  /**
   * @param connection the number of the client
   * @throws TypeError if the result is a mistake of the file; another error if the call has failed
   */
  readonly checked: (result: unknown, connection: number, args: Args) => Value;
}

const withClient = <Args extends readonly unknown[], Value>(
  invoke: (context: Context, ...args: Args) => unknown,
  checked: (result: unknown, connection: number) => Value,
): StoreFunction<Args, Value> => ({ needsClient: true, invoke, checked });

const withoutClient: typeof withClient = (invoke, checked) => ({ needsClient: false, invoke, checked });

const ignored = (): undefined => undefined;

/** A workload says which arguments its functions get. */
const ofWorkloads = Object.fromEntries(
  workloadMethods.map((method) => {
    const { checked, takes, argumentsOf } = workloadFunctions[method];
    const row: StoreFunction<readonly unknown[], unknown> = {
      needsClient: takes !== "no client",
      invoke({ store, client, node, nodes, wait }, ...args) {
        const first = takes === undefined ? [client] : takes === "nodes" ? [client, node, nodes] : [];
        return Reflect.apply(Reflect.get(store, method), store, [...first, ...(argumentsOf?.(args, wait) ?? args)]);
      },
      checked: (result, connection, args) => checked(result, connection, args),
    };
    return [method, row];
  }),
) as { readonly [Name in WorkloadMethod]: StoreFunction<readonly unknown[], unknown> };

/** Calls a function of the file with unusual data. An error in its code fails only this call. */
const tryOut: StoreFunction<[Invocation<WorkloadMethod>], unknown> = {
  needsClient: true,
  allowsMistakes: true,
  invoke: (context, { method, args }) => ofWorkloads[method].invoke(context, ...args),
  checked: (result, connection, [{ method, args }]) => ofWorkloads[method].checked(result, connection, args),
};

const rows = {
  ...ofWorkloads,
  prepare: withoutClient(({ store, node, nodes }) => store.prepare?.(node, nodes), ignored),
  initialize: withoutClient(
    ({ store, node, nodes }) => store.initialize?.(node, nodes),
    (result) => (result === undefined ? [] : commandsOf(result)),
  ),
  start: withoutClient(({ store, node, nodes }) => store.start?.(node, nodes), commandsOf),
  connect: withClient(ignored, ignored),
  setUp: withClient(({ store, client, nodes }) => store.setUp?.(client, nodes), ignored),
  isReady: withClient(({ store, client, node, nodes }) => store.isReady?.(client, node, nodes), trueOrFalse),
  isLeader: withClient(({ store, client, node }) => store.isLeader?.(client, node), trueOrFalse),
  operation: withClient(
    ({ store, client, node, nodes }, name: string) => store.operations?.[name]?.(client, node, nodes),
    notFalse,
  ),
  restore: withClient(({ store, client, node, nodes }) => store.restore?.(client, node, nodes), notFalse),
  detours: withoutClient(
    (context, { method, args }: Invocation<WorkloadMethod>, given: Pick<TracedCall, "key" | "limitMs">) =>
      context.detoursOf?.({
        ...context,
        ...given,
        invoke: (client) => ofWorkloads[method].invoke({ ...context, client }, ...args),
      }),
    (result) => result,
  ),
  dropClient: withoutClient(
    ({ dropClient, nodes }, names: readonly string[], how: Omit<ClientDrop, "nodes">) =>
      dropClient?.({ ...how, nodes: nodes.filter(({ name }) => names.includes(name)) }),
    (result) => result,
  ),
  tryOut,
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
