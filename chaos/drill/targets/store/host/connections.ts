/*
 * The clients of one node. Each has one call at a time, so that a call may use a transaction of its connection. A client
 * whose call failed or was abandoned is closed: its state is unknown, and it must not send that call later.
 */
import type { Store, StoreNode, StoreNodes } from "../../../../../scenarios/server/store/store.ts";

/** More than the callers of one node. */
const idleMax = 8;

/** `connect` has failed, so the call was not sent. */
export class NotConnected extends Error {}

export class Connections {
  readonly #store: Store;
  readonly #node: StoreNode;
  readonly #nodes: StoreNodes;
  readonly #onCloseError: (error: unknown) => void;
  readonly #idle: { readonly client: unknown }[] = [];

  /** @param onCloseError receives each error of the file's `close` */
  constructor(store: Store, node: StoreNode, nodes: StoreNodes, onCloseError: (error: unknown) => void) {
    this.#onCloseError = onCloseError;
    this.#store = store;
    this.#node = node;
    this.#nodes = nodes;
  }

  /** @param abandoned aborts when the drill no longer waits for the result */
  async use<Result>(abandoned: AbortSignal, call: (client: unknown) => Result): Promise<Awaited<Result>> {
    const connection = this.#idle.pop() ?? (await this.#connect());
    if (abandoned.aborted) {
      this.#keep(connection);
      throw new NotConnected("connect was late");
    }
    const close = (): void => this.#close(connection);
    abandoned.addEventListener("abort", close);
    try {
      const result = await call(connection.client);
      if (!abandoned.aborted) this.#keep(connection);
      return result;
    } catch (error) {
      // After a restart of the node, each of its idle clients would cost a call with an unknown outcome.
      if (!abandoned.aborted) for (const each of [connection, ...this.#idle.splice(0)]) this.#close(each);
      throw error;
    } finally {
      abandoned.removeEventListener("abort", close);
    }
  }

  async #connect(): Promise<{ readonly client: unknown }> {
    try {
      return { client: await this.#store.connect(this.#node, this.#nodes) };
    } catch (cause) {
      throw new NotConnected("connect failed", { cause });
    }
  }

  #keep(connection: { readonly client: unknown }): void {
    if (this.#idle.length < idleMax) this.#idle.push(connection);
    else this.#close(connection);
  }

  #close({ client }: { readonly client: unknown }): void {
    (async () => this.#store.close?.(client))().catch(this.#onCloseError);
  }
}
