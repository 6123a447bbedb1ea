/*
 * Downloads snapshots while the store changes, and abandons some. A complete one must be a valid bbolt file with its
 * hash, and hold the keys of one revision that includes every write acknowledged before.
 */
import { fromBinary } from "../../../../core/wire/any-message.ts";
import { BboltFile } from "../../../../core/wire/bbolt/reader.ts";
import { KV, Maintenance } from "../../../../core/wire/gen/etcdserverpb/rpc_pb.ts";
import { KeyValueSchema } from "../../../../core/wire/gen/mvccpb/kv_pb.ts";
import { joined } from "../../../../core/wire/http2/buffers.ts";
import type { Work } from "../../../run/work.ts";
import { decoded, type MemberApi } from "./story/member-api.ts";
import { allKeys, catchUp, type Exercise, expectEqual, type PlainKeyValue, plainOf } from "./story/story.ts";

const hashBytes = 32;
/** Larger downloads would hold up the load, which shares this thread. */
const comparedBytesMax = 4_000_000;

/** Returns the file with its hash, or undefined if it is larger. `meanwhile` runs after the first message. */
export function* download(member: MemberApi, bytesMax: number, meanwhile?: () => Work): Work<Uint8Array | undefined> {
  const blobs: Uint8Array[] = [];
  const parts = member.stream(Maintenance.method.snapshot, [{}], { timeoutMs: 20_000 });
  try {
    for (let part = yield* parts.next(); part !== undefined; part = yield* parts.next()) {
      if (blobs.push(part.blob) === 1 && meanwhile !== undefined) yield* meanwhile();
      if (part.remainingBytes > bytesMax) return undefined;
    }
  } finally {
    parts.close();
  }
  return joined(blobs, (length) => new Uint8Array(length));
}

/** The arguments with which `etcdutl` restores the snapshot in this file, for a cluster of one member. */
export const restoreWordsOf = (
  file: string,
  { name, dataDir, peerUrl }: { readonly name: string; readonly dataDir: string; readonly peerUrl: string },
): readonly string[] => [
  ...["snapshot", "restore", file, `--data-dir=${dataDir}`, `--name=${name}`],
  ...[`--initial-cluster=${name}=${peerUrl}`, `--initial-advertise-peer-urls=${peerUrl}`],
];

export const backups: Exercise = function* (story) {
  const member = story.anyMember();
  const meanwhile = function* (): Work {
    if (story.chance(50)) story.stage.disturb();
    yield* story.pause(story.upTo(200));
  };
  if (story.chance(50)) yield* download(member, 0, meanwhile);
  const acknowledged = yield* catchUp(member);
  const bytes = yield* download(member, comparedBytesMax, meanwhile);
  if (bytes === undefined) return;
  const what = `the snapshot of ${member.name}`;
  const file = bytes.subarray(0, -hashBytes);
  expectEqual(
    "snapshot-damaged",
    `the hash of ${what}`,
    bytes.subarray(-hashBytes).toHex(),
    story.stage.cluster.sha256(file).toHex(),
  );
  const { problems, kvs, newest } = decoded("Snapshot", () => contentOf(file));
  expectEqual("snapshot-damaged", `the problems of ${what}`, problems, []);
  // A compaction removes the revisions of deletes, so the newest revision in the file can be older than its state.
  const revision = newest > acknowledged ? newest : acknowledged;
  const stored = yield* story.read((other) => other.call(KV.method.range, { ...allKeys, revision }));
  expectEqual("snapshot-differs", `the keys of ${what} at revision ${revision}`, kvs, stored.kvs.map(plainOf));
};

/** In the bucket `key`, a key is a revision of 17 bytes, and a tombstone has one more. */
function contentOf(file: Uint8Array) {
  const bbolt = new BboltFile({
    sizeBytes: file.length,
    read: (position, length) => file.subarray(position, position + length),
  });
  const live = new Map<string, PlainKeyValue>();
  let newest = 0n;
  bbolt.scan("key", (revision, value) => {
    const kv = plainOf(fromBinary(KeyValueSchema, value));
    newest = new DataView(revision.buffer, revision.byteOffset).getBigInt64(0);
    if (revision.length > 17) live.delete(kv.key);
    else live.set(kv.key, kv);
    return true;
  });
  return { problems: bbolt.check(), newest, kvs: [...live.values()].sort((a, b) => (a.key < b.key ? -1 : 1)) };
}
