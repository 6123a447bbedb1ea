/*
 * Stores the nodes of API v2 as v3 keys, and converts them to the JSON of answers. An index of v2 is a revision of v3.
 *
 *     /_v2/a/b     the file /a/b
 *     /_v2/a/      the directory /a; every node has such a key for its parent, except for the root
 *     /_v2/a/\0    the name of the last in-order key in /a
 *
 * The value of a node is a NodeRecord in JSON. Another value, written by a v3 client, is the content of a file.
 */
import type { KeyRange, KeyValue } from "../../../core/index.ts";
import { type WriteAction, writeActions } from "./key-request.ts";

export const reservedPrefix = "/_v2";

export interface NodeRecord {
  /** The write that stored the record. Watches report it. */
  readonly action: WriteAction;
  /** Watches skip this write: it refreshed a TTL or created a parent. */
  readonly silent?: boolean | undefined;
  readonly value?: string | undefined;
  /** Absent: this write created the node. */
  readonly createdIndex?: number | undefined;
  readonly ttlSeconds?: number | undefined;
  /** Milliseconds since 1970, by the clock of the member that received the write. */
  readonly expiresMs?: number | undefined;
}

export interface Node extends NodeRecord {
  readonly path: string;
  readonly dir: boolean;
  readonly createdIndex: number;
  readonly modifiedIndex: number;
}

/** One write, as its client and watches see it. */
export interface Change {
  readonly node: Node;
  readonly prevNode: Node | undefined;
}

export const fileKey = (path: string): Uint8Array => Buffer.from(`${reservedPrefix}${path}`);
export const directoryKey = (path: string): Uint8Array => fileKey(`${path}/`);
export const orderKey = (path: string): Uint8Array => fileKey(`${path}/\0`);
export const keyOfNode = ({ path, dir }: Pick<Node, "path" | "dir">): Uint8Array =>
  dir ? directoryKey(path) : fileKey(path);
/** The first key after a directory and its content: "0" follows "/". */
export const treeEnd = (path: string): Uint8Array => fileKey(`${path}0`);
/** A directory with all that it contains. */
export const treeOf = (path: string): KeyRange => ({ key: directoryKey(path), rangeEnd: treeEnd(path) });
/** All nodes below a directory. */
export const contentOf = (path: string): KeyRange => ({ key: fileKey(`${path}/\x01`), rangeEnd: treeEnd(path) });

export const parentOf = (path: string): string => path.slice(0, path.lastIndexOf("/"));
/** Listings and watches of a directory omit names that start with an underscore. */
export const isHidden = ({ path }: Node, directory: string): boolean => path.includes("/_", directory.length);
export const isRemoval = (action: WriteAction): boolean =>
  action === "delete" || action === "compareAndDelete" || action === "expire";

export const encodeRecord = (record: NodeRecord): Uint8Array => Buffer.from(JSON.stringify(record));

/** @returns undefined without a key, and for a key that is not a node */
export function nodeOf(stored: Pick<KeyValue, "key" | "value" | "modRevision"> | undefined): Node | undefined {
  if (stored === undefined) return undefined;
  const name = Buffer.from(stored.key).toString().slice(reservedPrefix.length);
  if (name.endsWith("\0") || name === "/") return undefined;
  const dir = name.endsWith("/");
  const text = Buffer.from(stored.value).toString();
  const record = recordOf(text) ?? { action: "set", value: text };
  const { modRevision: modifiedIndex } = stored;
  const createdIndex = record.createdIndex ?? modifiedIndex;
  return { ...record, path: dir ? name.slice(0, -1) : name, dir, createdIndex, modifiedIndex };
}

function recordOf(text: string): NodeRecord | undefined {
  if (!text.startsWith('{"action":')) return undefined;
  let fields: { readonly [Name in keyof NodeRecord]?: unknown };
  try {
    fields = JSON.parse(text);
  } catch {
    return undefined;
  }
  const action = writeActions.find((each) => each === fields.action);
  if (action === undefined) return undefined;
  return {
    action,
    silent: fields.silent === true,
    value: typeof fields.value === "string" ? fields.value : undefined,
    createdIndex: numberOf(fields.createdIndex),
    ttlSeconds: numberOf(fields.ttlSeconds),
    // Only this spelling needs the permission for a directory's content (core/auth/access.ts).
    expiresMs: text.includes('"expiresMs":') ? numberOf(fields.expiresMs) : undefined,
  };
}

/** The limit is that of a Date. */
const numberOf = (value: unknown): number | undefined =>
  typeof value === "number" && value >= 0 && value <= 8.64e15 ? value : undefined;

/** The change that removes a node at that index. */
export function removalOf(prevNode: Node, action: WriteAction, modifiedIndex: number): Change {
  const { path, dir, createdIndex } = prevNode;
  return { node: { action, path, dir, createdIndex, modifiedIndex }, prevNode };
}

/** The fields of a node in etcd's order. JSON omits those that are undefined. */
export function nodeJson({ action, path, dir, value, expiresMs, modifiedIndex, createdIndex }: Node) {
  return {
    key: path || undefined,
    value: dir || isRemoval(action) ? undefined : (value ?? ""),
    dir: dir || undefined,
    expiration: expiresMs === undefined ? undefined : new Date(expiresMs).toISOString(),
    ttl: expiresMs === undefined ? undefined : Math.max(0, Math.ceil((expiresMs - Date.now()) / 1_000)) || undefined,
    modifiedIndex: modifiedIndex || undefined,
    createdIndex: createdIndex || undefined,
  };
}

export const changeJson = ({ node, prevNode }: Change) => ({
  action: node.action,
  node: nodeJson(node),
  prevNode: prevNode === undefined ? undefined : nodeJson(prevNode),
});
