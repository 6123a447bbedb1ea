/*
 * The content of the backend in etcd's form: etcd's bucket names and order, plus entries that this member stores
 * elsewhere. Hashes are computed over this form, and snapshots for etcd's tools are written in it.
 */
import {
  type BackendReader,
  type BackendView,
  type Bucket,
  buckets,
  type Configuration,
  crc32c,
  logPlaceKeys,
  ownMetaKeys,
  utf8Encode,
} from "../../../core/index.ts";
import { snapshotVersion } from "../version.ts";
import { BboltWriter, type FileSink } from "./bbolt/writer.ts";
import { scanInSlices } from "./slices.ts";

/** etcd's name of each bucket, sorted by bytes. */
export const etcdBuckets: readonly { readonly bucket: Bucket; readonly name: string }[] = buckets
  .map((bucket) => ({ bucket, name: bucket === "membersRemoved" ? "members_removed" : bucket }))
  .sort((a, b) => (a.name < b.name ? -1 : 1));

/** Entries of the bucket meta that describe the position in this member's log. They differ between members. */
const positionKeys: readonly string[] = ["storageVersion", ...logPlaceKeys];

/**
 * CRC-32C of bucket names, keys and values, without positions in the log.
 *
 * @param betweenSlices called after each slice of the scan; an error ends the computation
 */
export async function hashOfBackend(view: BackendReader, betweenSlices?: () => void): Promise<number> {
  let crc = 0;
  for (const { bucket, name } of etcdBuckets) {
    crc = crc32c(utf8Encode(name), crc);
    const add = (key: Uint8Array, value: Uint8Array): void => {
      if (bucket === "meta" && positionKeys.includes(Buffer.from(key).toString())) return;
      crc = crc32c(value, crc32c(key, crc));
    };
    await scanInSlices(view, bucket, add, betweenSlices);
  }
  return crc;
}

/**
 * Writes the view as a bbolt file. The same view and configuration always give the same bytes.
 *
 * @param betweenSlices awaited after each slice of the scan, so that it can wait for a slow receiver
 * @returns its length in bytes
 */
export async function writeEtcdFile(
  view: Pick<BackendView, "scanLent">,
  sink: FileSink,
  configuration: Configuration,
  betweenSlices?: () => void | Promise<void>,
): Promise<number> {
  const writer = new BboltWriter(sink);
  for (const { bucket, name } of etcdBuckets) {
    const target = writer.bucket(name);
    const added = addedEntries(bucket, configuration);
    const copy = (key: Uint8Array, value: Uint8Array): void => {
      const text = bucket === "meta" || bucket === "cluster" ? Buffer.from(key).toString() : "";
      if (bucket === "meta" && ownMetaKeys.includes(text)) return;
      // A restored cluster decides its version again. A member refuses to start below the stored one.
      if (bucket === "cluster" && (text === "clusterVersion" || text.startsWith("memberVersion/"))) return;
      for (let first = added[0]; first !== undefined && first.key <= text; first = added[0]) {
        added.shift();
        // An entry of the backend replaces an added entry with the same key.
        if (first.key < text) target.put(utf8Encode(first.key), utf8Encode(first.value));
      }
      target.put(key, value);
    };
    await scanInSlices(view, bucket, copy, betweenSlices);
    for (const { key, value } of added) target.put(utf8Encode(key), utf8Encode(value));
    target.end();
  }
  return writer.finish();
}

/** Sorted by key. */
function addedEntries(
  bucket: Bucket,
  configuration: Configuration,
): { readonly key: string; readonly value: string }[] {
  if (bucket === "cluster") return [{ key: "clusterVersion", value: snapshotVersion }];
  if (bucket !== "meta") return [];
  // Ids are JSON numbers, which may exceed the range of a JavaScript number.
  const ids = (members: readonly bigint[]): string => `[${members.join(",")}]`;
  const learners = configuration.learners.length === 0 ? "" : `"learners":${ids(configuration.learners)},`;
  return [
    { key: "confState", value: `{"voters":${ids(configuration.voters)},${learners}"auto_leave":false}` },
    { key: "storageVersion", value: snapshotVersion },
  ];
}
