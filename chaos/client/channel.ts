/*
 * The gRPC channel of a client. It replaces a connection whose calls keep timing out, for example because a firewall has
 * forgotten it, or because its handshake hangs. grpc-js would keep such a connection. If an earlier attempt was refused,
 * the calls fail at once during that handshake. Podman causes this: it holds a published port before the server listens.
 *
 * The new connection takes over only when the server has answered on it. So a paused server still finds all calls on the
 * old one when it resumes, which is how a drill finds stale reads. No call is ever ended or repeated.
 */
import type { EventEmitter } from "node:events";
import { type Client, connectivityState, type StatusObject, status } from "@grpc/grpc-js";

/** A new connection is tried after this many timeouts or unsent calls in a row, which must also span this time. */
export const silenceMin = { timeouts: 3, ms: 3_000 } as const;
/** The time limit of a replacement. It is shorter for a failed connection, which keeps connecting by itself. */
const connectMs = { silent: 10_000, failed: 2_000 };

interface Connection {
  readonly client: Client;
  openCalls: number;
}

const hasFailed = ({ client }: Connection): boolean =>
  client.getChannel().getConnectivityState(false) === connectivityState.TRANSIENT_FAILURE;

/**
 * Replaces `waitForReady` of grpc-js, which starts a channel again if it is closed during the wait. That channel reconnects
 * forever, and its attempts at an unreachable host keep the process alive.
 */
function whenReady({ client }: Connection, withinMs: number, done: (isReady: boolean) => void): void {
  const channel = client.getChannel();
  const deadline = Date.now() + withinMs;
  const check = (timeout?: Error): void => {
    const state = channel.getConnectivityState(false);
    if (timeout !== undefined || state === connectivityState.SHUTDOWN) done(false);
    else if (state === connectivityState.READY) done(true);
    else channel.watchConnectivityState(channel.getConnectivityState(true), deadline, check);
  };
  setImmediate(check);
}

/** Gives each call the current connection. */
export class Channel {
  readonly #connect: () => Client;
  /** The current one, a new one that is being tried, and replaced ones that still have calls. */
  readonly #open = new Set<Connection>();
  #current: Connection;
  #isReplacing = false;
  /** The timeouts since the last call that has ended otherwise. */
  #silence: { readonly sinceMs: number; timeouts: number } | undefined;

  /** @param connect returns a client that shares its connection with no other */
  constructor(connect: () => Client) {
    this.#connect = connect;
    this.#current = this.#add();
  }

  /** Returns the call that `begin` has made. */
  start<Call extends EventEmitter>(begin: (client: Client) => Call): Call {
    const connection = this.#current;
    const call = begin(connection.client);
    connection.openCalls += 1;
    return call.once("status", ({ code }: StatusObject) => {
      connection.openCalls -= 1;
      if (connection !== this.#current) this.#closeIfUnused(connection);
      else if (code === status.DEADLINE_EXCEEDED) this.#noteTimeout(connectMs.silent);
      else if (code === status.UNAVAILABLE && hasFailed(connection)) this.#noteTimeout(connectMs.failed);
      else if (code !== status.CANCELLED) this.#silence = undefined;
    });
  }

  get isConnected(): boolean {
    return this.#current.client.getChannel().getConnectivityState(false) === connectivityState.READY;
  }

  /** Whether it is connected, or connects within the time. */
  isReachable(timeoutMs: number): Promise<boolean> {
    return new Promise((resolve) => whenReady(this.#current, timeoutMs, resolve));
  }

  close(): void {
    for (const { client } of this.#open) client.close();
    this.#open.clear();
  }

  #noteTimeout(withinMs: number): void {
    const nowMs = performance.now();
    this.#silence ??= { sinceMs: nowMs, timeouts: 0 };
    this.#silence.timeouts += 1;
    const isSilent = this.#silence.timeouts >= silenceMin.timeouts && nowMs - this.#silence.sinceMs >= silenceMin.ms;
    if (isSilent && !this.#isReplacing && this.#open.has(this.#current)) this.#replace(withinMs);
  }

  #replace(withinMs: number): void {
    const old = this.#current;
    const fresh = this.#add();
    this.#isReplacing = true;
    whenReady(fresh, withinMs, (isReady) => {
      this.#isReplacing = false;
      const takesOver = isReady && this.#silence !== undefined;
      if (takesOver) {
        this.#current = fresh;
        this.#silence = undefined;
      }
      this.#closeIfUnused(takesOver ? old : fresh);
    });
  }

  #add(): Connection {
    const connection = { client: this.#connect(), openCalls: 0 };
    this.#open.add(connection);
    return connection;
  }

  #closeIfUnused(connection: Connection): void {
    if (connection.openCalls === 0 && this.#open.delete(connection)) connection.client.close();
  }
}
