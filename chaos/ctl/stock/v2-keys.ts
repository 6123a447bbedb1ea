/*
 * Finds out whether a stock etcd has keys of API v2. They are not in its backend, but in its last .snap file and the log
 * after it. Faultline does not import them, so the user has to give them up explicitly.
 */
import { readdirSync } from "node:fs";
import { join } from "node:path";
import { ProtoFields } from "../proto-fields.ts";
import { SnapshotError } from "../snapshot-file.ts";
import { headerField, readSnapFile, type StockEntry } from "./log.ts";

/** The keys of clients are below this directory of etcd's store. Others hold its members. */
const keysDirectory = "1";

interface StoreNode {
  readonly Children?: { readonly [name: string]: StoreNode } | null;
}

/** Returns one key or directory; undefined if there is none. It may have been deleted since the last .snap file. */
function v2KeyOf(member: string, entries: readonly StockEntry[]): string | undefined {
  const directory = join(member, "snap");
  const last = readdirSync(directory)
    .filter((name) => name.endsWith(".snap"))
    .sort()
    .at(-1);
  const file = last === undefined ? undefined : readSnapFile(join(directory, last));
  const snapshotIndex = file?.message(2).count(2) ?? 0;
  const store: { readonly Root?: StoreNode } = JSON.parse(file?.text(1) || "{}");
  const [name] = Object.keys(store.Root?.Children?.[keysDirectory]?.Children ?? {});
  if (name !== undefined) return `/${name}`;
  for (const { index, isRequest, data } of entries) {
    if (index <= snapshotIndex || !isRequest) continue;
    const request = new ProtoFields(data);
    if (request.byNumber.has(headerField) || !["PUT", "POST"].includes(request.text(2))) continue;
    const [, top, ...path] = request.text(3).split("/");
    if (top === keysDirectory) return `/${path.join("/")}`;
  }
  return undefined;
}

/**
 * @param member etcd's directory `member`
 * @throws SnapshotError if there is such a key, and the user has not given it up
 */
export function requireNoV2Keys(
  member: string,
  entries: readonly StockEntry[],
  flags: { readonly dropV2Keys?: boolean },
): void {
  const v2Key = flags.dropV2Keys === true ? undefined : v2KeyOf(member, entries);
  if (v2Key === undefined) return;
  throw new SnapshotError(
    `this etcd has stored keys of API v2, such as ${JSON.stringify(v2Key)}, and Faultline does not import them. If you need them, read them from etcd with a client of API v2, and later write them to a member with --enable-v2. To continue without them, give --drop-v2-keys`,
  );
}
