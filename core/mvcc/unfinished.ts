/*
 * The unfinished revision. A write of many keys takes several steps, and the world may commit the backend between any
 * two. The backend then contains some changes of a revision whose log entry does not count as applied. A record in the
 * bucket `meta` names that revision until the write is complete:
 * - After a crash, the member removes these changes and applies the entry again from its log.
 * - Snapshots and hashes of the backend read it through a view without them.
 */

import { compareBytes, equalBytes, utf8Encode } from "../bytes/bytes.ts";
import { reached } from "../coverage/reached.ts";
import type { Backend, BackendReader, BackendView } from "../ports.ts";
import { encodeRevision } from "./revision.ts";

const unfinishedKey = utf8Encode("unfinishedRev");

export function markUnfinished(backend: Backend, revision: number): void {
  backend.put("meta", unfinishedKey, encodeRevision(revision, 0, false));
}

export function markFinished(backend: Backend): void {
  backend.delete("meta", unfinishedKey);
}

/** Removes the changes of the unfinished revision. Returns false if there is none. */
export function removeUnfinished(backend: Backend): boolean {
  const from = backend.get("meta", unfinishedKey);
  if (from === undefined) return false;
  reached("mvcc/unfinished-write-removed");
  const changes: Uint8Array[] = [];
  backend.scanLent("key", { from, to: undefined }, (key) => {
    changes.push(key.slice());
    return true;
  });
  for (const key of changes) backend.delete("key", key);
  markFinished(backend);
  return true;
}

/** Opens a view of the backend as it was after the last applied entry. */
export function openAppliedView(backend: Pick<Backend, "openView">): BackendView {
  const view = backend.openView();
  const end = view.get("meta", unfinishedKey);
  if (end === undefined) return view;
  reached("mvcc/view-during-long-write");
  const scanOf =
    (method: "scan" | "scanLent"): BackendReader["scan"] =>
    (bucket, range, visit) =>
      view[method](bucket, range, (key, value) => {
        if (bucket === "key" && compareBytes(key, end) >= 0) return false;
        return (bucket === "meta" && equalBytes(key, unfinishedKey)) || visit(key, value);
      });
  return {
    get(bucket, key) {
      const isHidden =
        bucket === "key" ? compareBytes(key, end) >= 0 : bucket === "meta" && equalBytes(key, unfinishedKey);
      return isHidden ? undefined : view.get(bucket, key);
    },
    scan: scanOf("scan"),
    scanLent: scanOf("scanLent"),
    close: () => view.close(),
  };
}
