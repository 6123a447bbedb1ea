/*
 * Translates a write of API v2 into one v3 transaction. A plan reads the tree and checks the rules of v2. Its
 * comparisons hold only while all that it relied on is unchanged.
 */
import {
  type Compare,
  type KeyRange,
  noLease,
  type TxnOperation,
  type TxnRequest,
  unreachable,
} from "../../../core/index.ts";
import { KeyError } from "./errors.ts";
import type { WriteRequest } from "./key-request.ts";
import {
  contentOf,
  directoryKey,
  encodeRecord,
  fileKey,
  keyOfNode,
  type Node,
  type NodeRecord,
  orderKey,
  parentOf,
  treeOf,
} from "./nodes.ts";
import type { TreeView } from "./tree-view.ts";

export interface WritePlan {
  readonly compares: readonly Compare[];
  readonly operations: readonly TxnOperation[];
  /** The node after the write. Its index is not known yet. */
  readonly node: NodeRecord & Pick<Node, "path" | "dir">;
}

/**
 * @param conflicts number of earlier plans of this request whose comparisons failed
 * @throws KeyError
 */
export async function planWrite(view: TreeView, request: WriteRequest, conflicts: number): Promise<WritePlan> {
  if (request.inOrder) return planInOrder(view, request, conflicts);
  if (request.path === "") {
    await view.get(directoryKey(""));
    throw new KeyError("rootReadOnly", "/", view.revision);
  }
  switch (request.action) {
    case "set":
      // Most sets write a file into an existing directory. The first plan assumes that, and needs no read.
      return conflicts === 0 && !request.refresh ? creationOf(request, undefined, []) : planCreation(view, request);
    case "create":
      return planCreation(view, request);
    case "update":
    case "compareAndSwap":
      return planUpdate(view, request);
    case "delete":
    case "compareAndDelete":
    case "expire":
      return planRemoval(view, request);
    default:
      return unreachable(request.action);
  }
}

async function planCreation(view: TreeView, request: WriteRequest): Promise<WritePlan> {
  const { action, path, refresh } = request;
  const previous = await (refresh ? view.require(path) : view.find(path));
  if (previous !== undefined && action === "create") throw new KeyError("keyExists", path, view.revision);
  if (previous?.dir === true) throw new KeyError("notFile", path, view.revision);
  return creationOf(request, previous, await view.missingDirectories(parentOf(path)));
}

/** @param missing the parents to create, from the top down */
function creationOf(request: WriteRequest, previous: Node | undefined, missing: readonly string[]): WritePlan {
  const { action, path, dir, refresh } = request;
  const base = parentOf(missing[0] ?? path);
  const record = recordOf(request, previous);
  return {
    compares: [
      ...(base === "" ? [] : [exists(directoryKey(base))]),
      ...missing.flatMap((each) => [modifiedAt(fileKey(each), 0), modifiedAt(directoryKey(each), 0)]),
      modifiedAt(directoryKey(path), 0),
      // A plain set does not depend on the file, so concurrent sets never conflict.
      ...(action === "create" || refresh ? [modifiedAt(fileKey(path), previous?.modifiedIndex ?? 0)] : []),
    ],
    operations: [
      ...missing.map((each) => put(directoryKey(each), encodeRecord({ action, silent: true }))),
      ...(dir ? [remove({ key: fileKey(path), rangeEnd: undefined })] : []),
      put(keyOfNode(request), encodeRecord(record)),
    ],
    node: { ...record, path, dir },
  };
}

/**
 * The name is the index that the write gets if no other write precedes it. Names in a directory always ascend. After a
 * conflict the name skips ahead, because a follower would otherwise always lose against the clients of the leader.
 */
async function planInOrder(view: TreeView, request: WriteRequest, conflicts: number): Promise<WritePlan> {
  const key = orderKey(request.path);
  const last = await view.get(key);
  const lastNumber = Number(Buffer.from(last?.value ?? []).toString());
  const name = String(Math.max(view.revision, lastNumber || 0) + 1 + 4 * conflicts ** 2).padStart(20, "0");
  const plan = await planCreation(view, { ...request, path: `${request.path}/${name}` });
  const value = Buffer.from(name);
  const ascends: Compare = { key, rangeEnd: undefined, result: "less", operand: { target: "value", value } };
  return {
    compares: [...plan.compares, last === undefined ? modifiedAt(key, 0) : ascends],
    operations: [...plan.operations, put(key, value)],
    node: plan.node,
  };
}

async function planUpdate(view: TreeView, request: WriteRequest): Promise<WritePlan> {
  const previous = await view.require(request.path);
  const { path, dir, createdIndex } = previous;
  if (dir && (request.action === "compareAndSwap" || request.value !== "")) {
    throw new KeyError("notFile", path, view.revision);
  }
  checkConditions(view, request, previous);
  const record = { ...recordOf(request, previous), createdIndex };
  return {
    compares: [modifiedAt(keyOfNode(previous), previous.modifiedIndex)],
    operations: [put(keyOfNode(previous), encodeRecord(record))],
    node: { ...record, path, dir },
  };
}

async function planRemoval(view: TreeView, request: WriteRequest): Promise<WritePlan> {
  const { action, path, recursive } = request;
  const previous = await view.require(path);
  const { dir } = previous;
  if (dir && (action === "compareAndDelete" || !(request.dir || recursive))) {
    throw new KeyError("notFile", path, view.revision);
  }
  checkConditions(view, request, previous);
  // A v3 client can write a file with a TTL and a directory of the same name in one revision.
  if (action === "expire" && previous.expiresMs === undefined) throw new KeyError("notFile", path, view.revision);
  const key = keyOfNode(previous);
  const isConditional = request.prevIndex !== undefined || request.prevValue !== undefined;
  const compares = [isConditional ? modifiedAt(key, previous.modifiedIndex) : exists(key)];
  if (dir && !recursive) {
    const { count } = await view.range({ ...contentOf(path), countOnly: true });
    if (count > 0) throw new KeyError("directoryNotEmpty", path, view.revision);
    compares.push({ ...modifiedAt(key, 0), ...contentOf(path) });
  }
  const removal = remove(dir ? treeOf(path) : { key, rangeEnd: undefined });
  // A deletion of v3 has no value, so a put in the same revision tells watches the action. A transaction may put and
  // delete one key only in two nested transactions.
  const operations =
    action === "delete"
      ? [removal]
      : [put(key, encodeRecord({ action })), removal].map((operation) => nested(operation));
  return { compares, operations, node: { action, path, dir } };
}

function checkConditions(view: TreeView, { prevValue, prevIndex }: WriteRequest, node: Node): void {
  const differences = [
    [prevValue, node.value ?? ""],
    [prevIndex, node.modifiedIndex],
  ].flatMap(([given, actual]) => (given === undefined || given === actual ? [] : [`[${given} != ${actual}]`]));
  if (differences.length > 0) throw new KeyError("compareFailed", differences.join(" "), view.revision);
}

function recordOf({ action, value, refresh, ttlSeconds }: WriteRequest, previous: Node | undefined): NodeRecord {
  const expiresMs = ttlSeconds === undefined ? undefined : Date.now() + 1_000 * ttlSeconds;
  return { action, silent: refresh || undefined, value: refresh ? previous?.value : value, ttlSeconds, expiresMs };
}

/** Revision 0: the key does not exist. */
function modifiedAt(key: Uint8Array, revision: number): Compare {
  return { key, rangeEnd: undefined, result: "equal", operand: { target: "mod", number: revision } };
}

const exists = (key: Uint8Array): Compare => ({ ...modifiedAt(key, 0), result: "greater" });

function put(key: Uint8Array, value: Uint8Array): TxnOperation {
  return { type: "put", key, value, lease: noLease, prevKv: false, ignoreValue: false, ignoreLease: false };
}

const remove = (range: KeyRange): TxnOperation => ({ type: "deleteRange", ...range, prevKv: false });

const nested = (operation: TxnOperation): TxnRequest => ({
  type: "txn",
  compares: [],
  success: [operation],
  failure: [],
});
