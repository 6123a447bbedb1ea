/*
 * Calls the functions of a store file, in any world. A client whose call failed or was abandoned is closed: its state is
 * unknown, and it must not send that call later.
 */

import { assert } from "../../../core/index.ts";
import type { Cancel } from "../../run/clients/member-client.ts";
import type { Wait } from "../../workloads/workload.ts";
import { type Connection, Connections } from "./connections.ts";
import type { Store, StoreNodes } from "./store.ts";
import { errorOf, type StoreError } from "./store-error.ts";
import {
  type ArgsOf,
  type ClientDrop,
  type StoreMethod,
  storeFunctions,
  type TracedCall,
  type ValueOf,
} from "./store-functions.ts";

export type Outcome<Value = unknown> = { readonly value: Value } | { readonly thrown: unknown };
export type StoreResult<Value = unknown> = { readonly value: Value } | { readonly error: StoreError };

/**
 * Calls a function for the node at that position. It never calls `done` before it returns. After the call was given up, a
 * result that still arrives has no meaning for the history.
 *
 * @param late gets the error for such a result of a wrong type, unless `close` of the file can have caused that result
 */
export type StoreCall = <Name extends StoreMethod>(
  method: Name,
  node: number,
  args: ArgsOf<Name>,
  done: (result: StoreResult<ValueOf<Name>>) => void,
  late?: (error: StoreError) => void,
) => Cancel;

export interface CallWorld {
  /** Runs code of the file, and waits for what it returns. It never calls `done` before it returns. */
  readonly settle: (work: () => unknown, done: (outcome: Outcome) => void) => void;
  /** Absent: transactions make no pauses. */
  readonly wait?: Wait;
  /** Absent: the client has no sockets, and so makes no detours. */
  readonly detoursOf?: (call: TracedCall) => unknown;
  /** Returns the name of the node that has lost a client. Absent: the client has no sockets. */
  readonly dropClient?: (drop: ClientDrop) => unknown;
  /** Receives each failure of the file, before the result of its call. */
  readonly failed: (mistake: StoreError) => void;
  /** Receives each error of `close`. A broken connection may fail to close. */
  readonly notClosed?: (thrown: unknown) => void;
}

export class StoreCalls {
  readonly #store: Store;
  readonly #nodes: StoreNodes;
  readonly #world: CallWorld;
  readonly #connections: readonly Connections[];
  #connected = 0;

  constructor(store: Store, nodes: StoreNodes, world: CallWorld) {
    this.#store = store;
    this.#nodes = nodes;
    this.#world = world;
    this.#connections = nodes.map(() => new Connections((connection) => this.#close(connection)));
  }

  readonly call: StoreCall = (method, position, args, done, late) => {
    const [store, nodes, { settle, wait, detoursOf, dropClient }] = [this.#store, this.#nodes, this.#world];
    const [node, connections] = [nodes[position], this.#connections[position]];
    assert(node !== undefined && connections !== undefined, "the store has a node at each position", position);
    const { needsClient, allowsMistakes, invoke, checked } = storeFunctions[method];
    let isAbandoned = false;
    /** The client, while the function runs. */
    let busy: Connection | undefined;
    const fail = (error: StoreError): void => {
      if (error.isMistake && !allowsMistakes) this.#world.failed(error);
      if (!isAbandoned) done({ error });
      else if (error.isWrongResult && store.close === undefined) late?.(error);
    };
    const run = (connection: Connection | undefined): void => {
      busy = connection;
      settle(
        () => invoke({ store, node, nodes, client: connection?.client, wait, detoursOf, dropClient }, ...args),
        (returned) => {
          const outcome = checkedOutcome(returned, (result) => checked(result, connection?.number ?? 0, args));
          if (busy !== undefined) connections["value" in outcome ? "keep" : "closeFailed"](busy);
          busy = undefined;
          if ("thrown" in outcome) {
            const error = errorOf(method, outcome.thrown, store);
            const isWrongResult = needsClient && "value" in returned && error.isMistake && error.in === method;
            fail(isWrongResult ? { ...error, isNotDone: false, isWrongResult } : error);
          } else if (!isAbandoned) done(outcome);
        },
      );
    };
    const connected = (outcome: Outcome): void => {
      if ("thrown" in outcome) fail({ ...errorOf("connect", outcome.thrown), isNotDone: true });
      else if (isAbandoned) connections.keep(this.#numbered(outcome.value));
      else run(this.#numbered(outcome.value));
    };
    const idle = needsClient ? connections.take() : undefined;
    if (needsClient && idle === undefined) settle(() => store.connect(node, nodes), connected);
    else run(idle);
    return () => {
      isAbandoned = true;
      if (busy !== undefined) connections.close(busy);
      busy = undefined;
    };
  };

  #numbered = (client: unknown): Connection => ({ client, number: ++this.#connected });

  #close({ client }: Connection): void {
    this.#world.settle(
      () => this.#store.close?.(client),
      (outcome) => {
        if ("value" in outcome) return;
        this.#world.notClosed?.(outcome.thrown);
        const error = errorOf("close", outcome.thrown);
        if (error.isMistake) this.#world.failed(error);
      },
    );
  }
}

function checkedOutcome<Value>(outcome: Outcome, checked: (result: unknown) => Value): Outcome<Value> {
  try {
    return "value" in outcome ? { value: checked(outcome.value) } : outcome;
  } catch (thrown) {
    return { thrown };
  }
}
