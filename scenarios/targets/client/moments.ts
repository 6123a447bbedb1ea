/*
 * Keeps the faults that wait for a message, and finds the message for each. The networks of the clients report their
 * messages here. A message is decoded only while a fault waits for its call.
 */

import { textOfBytes, utf8Encode } from "../../../core/index.ts";
import { callsByPath, streamCalls } from "../../../core/wire/calls.ts";
import type { Operation } from "../../history/history.ts";
import { quoteKey } from "../../workloads/texts.ts";
import { operationOf } from "./calls/operation-of-request.ts";
import { type MessageKind, type MessageMoment, type MomentCall, momentCalls } from "./faults.ts";

export type Side = "before" | "after";

/** Receives the messages of one call, each twice: before and after it passes. */
export interface CallObserver {
  request(side: Side, bytes: Uint8Array): void;
  reply(side: Side, bytes: Uint8Array): void;
}

/** A message at which a fault can be made. */
export interface Message {
  readonly client: string;
  readonly side: Side;
  readonly kind: MessageKind;
  readonly call: MomentCall;
  readonly keys: readonly string[];
  /** See {@link MessageMoment.use}. */
  readonly use: number;
}

/** A fault that waits for its message. */
export interface Waiter {
  readonly when: MessageMoment;
  readonly fromMs: number;
  /** Makes the fault. Returns false if it does not apply to this message; it then waits for the next one. */
  readonly fire: (message: Message) => boolean;
}

export class Moments {
  readonly #nowMs: () => number;
  /** The value is the number of messages that are still to pass. */
  readonly #waiters = new Map<Waiter, number>();
  /** For each call, the numbers of its uses. */
  readonly #uses = new Map<MomentCall, Map<string, number>>();

  constructor(nowMs: () => number) {
    this.#nowMs = nowMs;
  }

  wait(waiter: Waiter): void {
    this.#waiters.set(waiter, (waiter.when.count ?? 1) - 1);
  }

  clear(): void {
    this.#waiters.clear();
  }

  /** Returns undefined for a call at which no fault can wait. */
  observerOf(client: string, path: string): CallObserver | undefined {
    const method = callsByPath.get(path);
    const call = momentCalls.find((name) => name === (method?.kind === "unary" ? method.type : method?.stream));
    if (call === undefined) return undefined;
    let sent: Uint8Array | undefined;
    let request: Pick<Message, "keys" | "use"> | undefined;
    const decodeSent = (): typeof request => {
      if (sent !== undefined) request = this.#decoded(call, path, sent);
      sent = undefined;
      return request;
    };
    return {
      request: (side, bytes) => {
        sent = bytes;
        const decoded = this.#isAwaited(call) ? decodeSent() : undefined;
        if (decoded !== undefined) this.#pass({ client, side, kind: "request", call, ...decoded });
      },
      reply: (side, bytes) => {
        if (!this.#isAwaited(call)) return;
        const { keys = [], use = 0 } = decodeSent() ?? {};
        const reply = call === "watch" ? watchReplyOf(bytes) : ({ kind: "reply" } as const);
        if (reply !== undefined) this.#pass({ client, side, call, keys, use, ...reply });
      },
    };
  }

  #isAwaited(call: MomentCall): boolean {
    for (const { when } of this.#waiters.keys()) if ((when.call ?? call) === call) return true;
    return false;
  }

  /** Returns undefined for a request on a watch stream that creates no watch. */
  #decoded(call: MomentCall, path: string, bytes: Uint8Array): Pick<Message, "keys" | "use"> | undefined {
    const accesses = accessesOfRequest(path, bytes);
    if (accesses === undefined) return undefined;
    const pattern = accesses.map(({ op, key }) => `${op} ${key.replace(/\/[^/]*$|\d+/g, "")}`).join();
    const uses = this.#uses.get(call) ?? new Map<string, number>();
    const use = uses.get(pattern) ?? uses.size;
    this.#uses.set(call, uses.set(pattern, use));
    return { keys: accesses.map(({ key }) => key), use };
  }

  /** One message causes at most one fault. */
  #pass(message: Message): void {
    const nowMs = this.#nowMs();
    let hasFired = false;
    for (const [waiter, left] of this.#waiters) {
      const { when, fromMs } = waiter;
      if (nowMs < fromMs || nowMs - fromMs > (when.withinMs ?? nowMs) || !matches(when, message)) continue;
      if (left > 0) this.#waiters.set(waiter, left - 1);
      else if (!hasFired && waiter.fire(message)) hasFired = this.#waiters.delete(waiter);
    }
  }
}

function matches(when: MessageMoment, { side, kind, call, client, use, keys }: Message): boolean {
  const isSameEdge =
    "before" in when ? side === "before" && kind === when.before : side === "after" && kind === when.after;
  if (!isSameEdge || (when.call ?? call) !== call) return false;
  if ((when.client ?? client) !== client || (when.use ?? use) !== use) return false;
  if (when.key === undefined) return true;
  const prefix = textOfBytes(utf8Encode(when.key));
  return keys.some((key) => key.startsWith(prefix));
}

/** For example `just before the reply to w1's txn on "claim/3"`. */
export function momentText({ side, kind, call, client, keys: [key] }: Message): string {
  const of = `${client}'s ${call}${key === undefined ? "" : ` on ${quoteKey(key)}`}`;
  return `just ${side} ${{ request: "the request of", reply: "the reply to", event: "an event of" }[kind]} ${of}`;
}

/** A key that a request compares, reads or writes. */
interface Access {
  readonly op: string;
  readonly key: string;
}

function accessesOfRequest(path: string, bytes: Uint8Array): readonly Access[] | undefined {
  const method = callsByPath.get(path);
  if (method?.kind === "unary") return accessesOf(operationOf(method.decodeRequest(bytes)));
  const request = method?.decodeRequest(bytes);
  if (request?.type === "watchCreate") return [{ op: "watch", key: textOfBytes(request.key) }];
  return request?.type === "leaseKeepAlive" ? [] : undefined;
}

function accessesOf(operation: Operation | undefined): readonly Access[] {
  if (operation?.op !== "txn") return operation !== undefined && "key" in operation ? [operation] : [];
  const { compares, success, failure } = operation;
  return [...compares.map(({ key }) => ({ op: "if", key })), ...[...success, ...failure].flatMap(accessesOf)];
}

/** Returns undefined for a progress notification. */
function watchReplyOf(bytes: Uint8Array): (Pick<Message, "kind"> & Partial<Pick<Message, "keys">>) | undefined {
  const reply = streamCalls.watch.decodeReply(bytes);
  if (reply.type !== "watch") return undefined;
  if (reply.events.length > 0)
    return { kind: "event", keys: reply.events.map(({ keyValue }) => textOfBytes(keyValue.key)) };
  return reply.created || reply.canceled ? { kind: "reply" } : undefined;
}
