/*
 * The queue of locks and elections. Each client has a key below a common prefix, attached to a lease. The oldest key by
 * creation revision is first, and all others wait until the older keys are deleted. Source: etcd v3 API, Lock and
 * Election.
 */
import {
  type Header,
  type KeyValue,
  type LeaseId,
  noLease,
  type TxnOperation,
  type TxnRequest,
} from "../../../core/index.ts";
import { joined } from "../../../core/wire/http2/buffers.ts";
import { plainRange } from "../../client/plain-range.ts";
import type { OwnClient } from "./client.ts";

/** The key of a client in the queue. */
export interface Place {
  readonly key: Uint8Array;
  readonly lease: LeaseId;
  readonly createRevision: number;
  /** The existing key; undefined if it was created now. */
  readonly found: KeyValue | undefined;
  readonly header: Header;
  /** The first key of the queue. */
  readonly oldest: KeyValue | undefined;
}

/** TTL of the lease for clients that have none. It is not renewed. */
const ownLeaseSeconds = 60;

/** Adds a key to the queue, or finds the existing key of this lease. */
export async function join(
  client: OwnClient,
  queue: { readonly name: Uint8Array; readonly lease: LeaseId; readonly value: Uint8Array },
): Promise<Place> {
  const lease = queue.lease === noLease ? await ownLease(client) : queue.lease;
  const prefix = prefixOf(queue.name);
  const key = concat(prefix, new TextEncoder().encode(hexOfLease(lease)));
  const oldest: TxnOperation = { ...firstOf(prefix), sortOrder: "ascend" };
  const { header, answer } = await client.call<"txn">({
    type: "txn",
    compares: [createdAt(key, 0)],
    success: [putOf(key, queue.value, lease), oldest],
    failure: [{ ...plainRange, key }, oldest],
  });
  const [own, first] = answer.responses.map((response) => response.answer);
  const found = answer.succeeded || own?.type !== "range" ? undefined : own.keyValues[0];
  return {
    key,
    lease,
    createRevision: found?.createRevision ?? header.revision,
    found,
    header,
    oldest: first?.type === "range" ? first.keyValues[0] : undefined,
  };
}

/** Resolves when no older key is left. */
export async function waitForTurn(client: OwnClient, name: Uint8Array, createRevision: number): Promise<void> {
  const prefix = prefixOf(name);
  for (;;) {
    const { header, answer } = await client.call<"range">({
      ...firstOf(prefix),
      sortOrder: "descend",
      maxCreateRevision: createRevision - 1,
    });
    const before = answer.keyValues[0];
    if (before === undefined) return;
    const range = { key: before.key, rangeEnd: undefined, startRevision: header.revision };
    // If the history was compacted, the loop reads the queue again.
    await client.watch(range, (reply) => reply.events.some((event) => event.type === "delete"));
  }
}

/** Carries out the operation only if the key still has this creation revision. */
export const whileCreatedAt = (key: Uint8Array, createRevision: number, operation: TxnOperation): TxnRequest => ({
  type: "txn",
  compares: [createdAt(key, createRevision)],
  success: [operation],
  failure: [{ ...plainRange, key }],
});

export const putOf = (key: Uint8Array, value: Uint8Array, lease: LeaseId) =>
  ({ type: "put", key, value, lease, prevKv: false, ignoreValue: false, ignoreLease: false }) as const;

export const deletionOf = (key: Uint8Array) =>
  ({ type: "deleteRange", key, rangeEnd: undefined, prevKv: false }) as const;

/** Reads the first key of the queue with ascending order, and the last with descending order. */
export const firstOf = (prefix: Uint8Array) =>
  ({ ...plainRange, key: prefix, rangeEnd: endOfPrefix(prefix), limit: 1, sortTarget: "create" }) as const;

export const prefixOf = (name: Uint8Array): Uint8Array => concat(name, slash);

const slash = new Uint8Array([0x2f]);

/** Returns the end of the range of a prefix. The prefix ends with a slash, so its last byte can be incremented. */
export function endOfPrefix(prefix: Uint8Array): Uint8Array {
  const end = prefix.slice();
  end[end.length - 1] = (end[end.length - 1] ?? 0) + 1;
  return end;
}

const createdAt = (key: Uint8Array, revision: number) =>
  ({ key, rangeEnd: undefined, result: "equal", operand: { target: "create", number: revision } }) as const;

async function ownLease(client: OwnClient): Promise<LeaseId> {
  const { answer } = await client.call<"leaseGrant">({
    type: "leaseGrant",
    leaseId: noLease,
    ttlSeconds: ownLeaseSeconds,
  });
  return answer.leaseId;
}

/** Go's format: a sign, then digits. */
const hexOfLease = (lease: LeaseId): string => lease.toString(16);

const concat = (...parts: Uint8Array[]): Uint8Array => joined(parts, (length) => new Uint8Array(length));
