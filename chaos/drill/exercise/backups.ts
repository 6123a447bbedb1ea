/*
 * Downloads snapshots while the store changes, and abandons some. A complete one must be a valid bbolt file with its
 * hash, and hold the keys of one revision that includes every write acknowledged before.
 */
import { createHash } from "node:crypto";
import { fromBinary } from "@bufbuild/protobuf";
import { KV, Maintenance } from "../../../core/wire/gen/etcdserverpb/rpc_pb.ts";
import { KeyValueSchema } from "../../../core/wire/gen/mvccpb/kv_pb.ts";
import { BboltFile } from "../../member/backend/bbolt/reader.ts";
import { decoded, type MemberApi } from "./member-api.ts";
import { allKeys, catchUp, type Exercise, expectEqual, type PlainKeyValue, plainOf } from "./story.ts";

const hashBytes = 32;
/** Larger downloads would hold up the load, which shares this thread. */
const comparedBytesMax = 4_000_000;

/** Returns the file with its hash, or undefined if it is larger. `meanwhile` runs after the first message. */
export async function download(
  member: MemberApi,
  bytesMax: number,
  meanwhile?: () => Promise<void>,
): Promise<Buffer | undefined> {
  const blobs: Uint8Array[] = [];
  for await (const { blob, remainingBytes } of member.stream(Maintenance.method.snapshot, [{}], {
    timeoutMs: 20_000,
  })) {
    if (blobs.push(blob) === 1) await meanwhile?.();
    if (remainingBytes > bytesMax) return undefined;
  }
  return Buffer.concat(blobs);
}

export const backups: Exercise = async (story) => {
  const member = story.anyMember();
  const meanwhile = async (): Promise<void> => {
    if (story.chance(50)) story.stage.disturb();
    await story.pause(story.upTo(200));
  };
  if (story.chance(50)) await download(member, 0, meanwhile);
  const acknowledged = await catchUp(member);
  const bytes = await download(member, comparedBytesMax, meanwhile);
  if (bytes === undefined) return;
  const what = `the snapshot of ${member.name}`;
  const file = bytes.subarray(0, -hashBytes);
  expectEqual(
    "snapshot-damaged",
    `the hash of ${what}`,
    bytes.subarray(-hashBytes).toString("hex"),
    createHash("sha256").update(file).digest("hex"),
  );
  const { problems, kvs, newest } = decoded("Snapshot", () => contentOf(file));
  expectEqual("snapshot-damaged", `the problems of ${what}`, problems, []);
  // A compaction removes the revisions of deletes, so the newest revision in the file can be older than its state.
  const revision = newest > acknowledged ? newest : acknowledged;
  const stored = await story.read((other) => other.call(KV.method.range, { ...allKeys, revision }));
  expectEqual("snapshot-differs", `the keys of ${what} at revision ${revision}`, kvs, stored.kvs.map(plainOf));
};

/** In the bucket `key`, a key is a revision of 17 bytes, and a tombstone has one more. */
function contentOf(file: Buffer) {
  const bbolt = new BboltFile({
    sizeBytes: file.length,
    read: (position, length) => file.subarray(position, position + length),
  });
  const live = new Map<string, PlainKeyValue>();
  let newest = 0n;
  bbolt.scan("key", (revision, value) => {
    const kv = plainOf(fromBinary(KeyValueSchema, value));
    newest = Buffer.from(revision).readBigInt64BE();
    if (revision.length > 17) live.delete(kv.key);
    else live.set(kv.key, kv);
    return true;
  });
  return { problems: bbolt.check(), newest, kvs: [...live.values()].sort((a, b) => (a.key < b.key ? -1 : 1)) };
}
