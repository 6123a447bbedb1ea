/*
 * Checks the stored history after all compactions have finished, and the hashes of it.
 * Source: etcd v3 API, KV.Compact and HashKV.
 */
import { type BackendReader, crc32c, emptyBytes, mainRevisionOf, utf8Encode } from "../../../../core/index.ts";
import { allKeys, contents, type KvChange, type KvState } from "../../../../scenarios/history/etcd-model/kv.ts";
import type { MemberView } from "../context.ts";
import { expectSame } from "./expect.ts";

const hashOfBucketName = crc32c(utf8Encode("key"));

export function checkStoredHistory(member: MemberView, backend: BackendReader): void {
  const { kv } = member.state;
  const { store } = member.machine;
  const kept = keptChanges(kv);
  const live = new Set(contents(kv, allKeys));
  // A compacted value counts while it is the live value of its key, or if no key is live.
  const isHashed = (change: KvChange): boolean =>
    change.revision > kv.compactRevision || (change.kv !== undefined && (live.size === 0 || live.has(change.kv)));
  const revisions: number[] = [];
  let hash = hashOfBucketName;
  let hashOfCompaction = 0;
  backend.scan("key", { from: emptyBytes, to: undefined }, (key, value) => {
    const change = kept[revisions.length];
    revisions.push(mainRevisionOf(key));
    if (change !== undefined && isHashed(change)) hash = crc32c(value, crc32c(key, hash));
    if (mainRevisionOf(key) <= kv.compactRevision) hashOfCompaction = crc32c(value, crc32c(key, hashOfCompaction));
    return true;
  });
  // A member has no hash of a compaction that had finished before its start.
  const compaction = store.compactionHashes.find(({ revision }) => revision === kv.compactRevision);
  expectSame(member, "wrong-state", {
    of: "the stored history",
    expected: {
      compactedTo: kv.compactRevision || -1,
      revisions: kept.map(({ revision }) => revision),
      keysInMemory: new Set(kept.map(({ key }) => key)).size,
      hash,
      hashOfCompaction: compaction && hashOfCompaction,
    },
    actual: {
      compactedTo: store.compactedPhysically,
      revisions,
      keysInMemory: store.keyCount,
      hash: store.runningHash().hash,
      hashOfCompaction: compaction?.hash,
    },
  });
}

/**
 * A member stores only what a read or a watch can still ask for. Of the changes up to the compact revision, that is the
 * last one of each key, unless it is a deletion before that revision.
 */
function keptChanges({ changes, compactRevision }: KvState): KvChange[] {
  const last = new Map(
    changes.filter(({ revision }) => revision <= compactRevision).map((change) => [change.key, change]),
  );
  return changes.filter((change) => {
    if (change.revision > compactRevision) return true;
    return last.get(change.key) === change && (change.kv !== undefined || change.revision === compactRevision);
  });
}
