/*
 * The idle clients of one node. Each client has one call at a time, so that a call may use a transaction of its connection.
 */

/** More than the callers of one node. */
const idleMax = 8;

export interface Connection {
  /** What `connect` has returned; it may be undefined. */
  readonly client: unknown;
  /** Counts the clients of a run. */
  readonly number: number;
}

export class Connections {
  readonly close: (connection: Connection) => void;
  readonly #idle: Connection[] = [];

  constructor(close: (connection: Connection) => void) {
    this.close = close;
  }

  take(): Connection | undefined {
    return this.#idle.pop();
  }

  keep(connection: Connection): void {
    if (this.#idle.length < idleMax) this.#idle.push(connection);
    else this.close(connection);
  }

  /** Also closes the idle clients. After a restart of the node, each of them would cost a call with an unknown outcome. */
  closeFailed(connection: Connection): void {
    for (const each of [connection, ...this.#idle.splice(0)]) this.close(each);
  }
}
