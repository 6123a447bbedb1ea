/*
 * Derives the changes of API v2 from a v3 watch. One write of v2 is one revision, which may have many v3 events: new
 * parents, a replaced file, or the content of a removed directory.
 */
import type { KeyRange, WatchEvent } from "../../../core/index.ts";
import type { OwnClient } from "../services/client.ts";
import { isRefusal, isUnauthorized } from "../services/http-callers.ts";
import type { KeyRequest } from "./key-request.ts";
import {
  type Change,
  directoryKey,
  fileKey,
  isHidden,
  isRemoval,
  type Node,
  nodeOf,
  orderKey,
  parentOf,
  removalOf,
  treeEnd,
} from "./nodes.ts";
import { TreeView } from "./tree-view.ts";

/**
 * Returns the keys of a watch. The range of /a also contains siblings such as /a-b, which `watchChanges` skips.
 *
 * @throws CallFailure if the user may not read them
 */
export async function watchedRange(view: TreeView, { path, recursive }: KeyRequest): Promise<KeyRange> {
  const rangeFrom = async (key: Uint8Array): Promise<KeyRange> => {
    const range = { key, rangeEnd: recursive ? treeEnd(path) : orderKey(path) };
    await view.range({ ...range, countOnly: true });
    return range;
  };
  try {
    return await rangeFrom(path === "" ? directoryKey(path) : fileKey(path));
  } catch (error) {
    // A permission for the prefix /a/ covers the directory /a, but not a file of that name.
    if (!isRefusal(error, "permissionDenied") || (await view.get(directoryKey(path))) === undefined) throw error;
    return rangeFrom(directoryKey(path));
  }
}

/**
 * Reports changes in order: one, or all of them for a stream.
 *
 * @returns "compacted" if the history from that revision on is gone
 * @throws CallFailure, ClientGone
 */
export function watchChanges(
  client: OwnClient,
  request: KeyRequest & { readonly waitIndex: number; readonly range: KeyRange },
  report: (change: Change) => Promise<void>,
): Promise<"enough" | "compacted"> {
  const { path, recursive, stream, waitIndex } = request;
  const isWatched = (node: Node): boolean =>
    node.path === path || (recursive && node.path.startsWith(`${path}/`) && !isHidden(node, path));
  const reportAll = async (events: readonly WatchEvent[]): Promise<boolean> => {
    for (const change of changesOf(events).filter(({ node }) => isWatched(node))) {
      await report(change.node.path === path ? await causeOf(client, change) : change);
      if (!stream) return true;
    }
    return false;
  };
  let isDone = Promise.resolve(false);
  return client.watch(
    { ...request.range, startRevision: waitIndex, prevKv: true },
    ({ events }) => {
      isDone = isDone.then((done) => done || reportAll(events));
      return isDone;
    },
    { wantsOneEvent: !stream },
  );
}

/** @param events of whole revisions, with previous values */
function changesOf(events: readonly WatchEvent[]): readonly Change[] {
  const changes: Change[] = [];
  for (const { type, keyValue, prevKv } of events) {
    const node = nodeOf(keyValue);
    if (node === undefined) continue;
    const prevNode = nodeOf(prevKv);
    const last = changes.at(-1)?.node.modifiedIndex === node.modifiedIndex ? changes.at(-1) : undefined;
    if (type === "delete" || isRemoval(node.action)) {
      const isReported = last !== undefined && `${node.path}/`.startsWith(`${last.node.path}/`);
      const action = type === "delete" ? "delete" : node.action;
      if (!isReported) changes.push({ ...removalOf(prevNode ?? node, action, node.modifiedIndex), prevNode });
    } else {
      // A directory that replaces a file follows the deletion of that file.
      const replaced = last?.node.path === node.path ? changes.pop() : undefined;
      if (node.silent !== true) changes.push({ node, prevNode: prevNode ?? replaced?.prevNode });
    }
  }
  return changes;
}

/** If a node was deleted with a directory above it, returns the removal of that directory, as etcd does. */
async function causeOf(client: OwnClient, change: Change): Promise<Change> {
  const { action, path, modifiedIndex } = change.node;
  if (action !== "delete" || parentOf(path) === "") return change;
  const key = directoryKey(parentOf(path));
  try {
    const exists = async (revision: number) => (await new TreeView(client, revision).get(key)) !== undefined;
    if ((await exists(modifiedIndex)) || !(await exists(modifiedIndex - 1))) return change;
  } catch (error) {
    // The user may not read the parent, or the login of a long watch has expired. The deletion itself is still true.
    if (isUnauthorized(error) || isRefusal(error, "compacted")) return change;
    throw error;
  }
  let above: Change | undefined;
  await client.watch(
    { key, rangeEnd: undefined, startRevision: modifiedIndex, prevKv: true },
    ({ events }) => {
      above ??= changesOf(events)[0];
      return true;
    },
    { wantsOneEvent: true },
  );
  return above === undefined ? change : causeOf(client, above);
}
