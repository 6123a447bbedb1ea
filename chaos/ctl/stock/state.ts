/*
 * Reads from the files of a stock etcd what a conversion needs in addition to the backend's content: the members, and
 * the requests that are only in the log. etcd commits its backend every 100 ms, so after a crash these include
 * acknowledged writes.
 */

import { existsSync } from "node:fs";
import { join, resolve } from "node:path";
import { hashSync } from "@node-rs/bcrypt";
import { type LoggedRequest, type Request, utf8Decode } from "../../../core/index.ts";
import { unaryCalls } from "../../../core/wire/calls.ts";
import { ProtoFields } from "../proto-fields.ts";
import { type Buckets, SnapshotError } from "../snapshot-file.ts";
import { headerField, type LogPosition, paddedHex, readStockLog, type StockEntry } from "./log.ts";
import { type StockMember, type StockVoters, votersOf } from "./voters.ts";

export interface StockState extends StockVoters {
  /** Name of the member that wrote the files. */
  readonly name: string;
  /** The end of the log. Of two logs, the one with the higher term is newer; in one term, the longer one. */
  readonly last: LogPosition;
  readonly logged: readonly LoggedRequest[];
  /** The whole log. */
  readonly entries: readonly StockEntry[];
}

/**
 * The requests include those above the stored commit index, because etcd does not sync that index.
 *
 * @throws SnapshotError if the files are incomplete, or do not belong together
 */
export function readStockState(
  database: Buckets,
  directories: { readonly member: string; readonly wal: string },
): StockState {
  if (!existsSync(directories.wal))
    throw new SnapshotError(`${directories.wal} does not exist; give the --wal-dir of this etcd`);
  const log = readStockLog(directories.wal);
  const { memberId, snapshot, entries } = log;
  const members = new Map(
    [...contentOf(database, "members")].map(([id, json]): [bigint, StockMember] => [
      BigInt(`0x${id}`),
      JSON.parse(json.toString()),
    ]),
  );
  // The backend has no cluster id. A log in the same directory needs no proof, and may be ahead of the list of members.
  const isElsewhere = resolve(directories.wal) !== resolve(directories.member, "wal");
  if (isElsewhere && members.size > 0 && !members.has(memberId)) {
    throw new SnapshotError(
      `the log in ${directories.wal} belongs to member ${memberId.toString(16)}, which the backend in ${directories.member} does not list; give the --wal-dir of the same etcd`,
    );
  }
  const appliedIndex = Number(contentOf(database, "meta").get("consistent_index")?.readBigUInt64BE() ?? 0);
  const directory = join(directories.member, "snap");
  const received = join(directory, `${paddedHex(snapshot.index)}.snap.db`);
  // etcd commits its backend before it records a snapshot of its own, but after it records one from the leader.
  const from = Math.max(appliedIndex, snapshot.index) + 1;
  const tail = entries.filter(({ index }) => index >= from);
  if (
    (snapshot.index > appliedIndex && existsSync(received)) ||
    tail.some(({ index }, position) => index !== from + position)
  ) {
    throw new SnapshotError(
      `the log in ${directories.wal} does not continue the backend; start etcd once and stop it, or restore a snapshot`,
    );
  }
  return {
    name: members.get(memberId)?.name ?? "",
    ...votersOf(log, { members, appliedIndex, directory }),
    last: entries.findLast(({ index }) => index > snapshot.index) ?? snapshot,
    logged: tail.flatMap(({ isRequest, data }) => (isRequest ? requestsOf(new ProtoFields(data)) : [])),
    entries,
  };
}

function contentOf(database: Buckets, bucket: string): ReadonlyMap<string, Buffer> {
  const content = new Map<string, Buffer>();
  database.scan(bucket, (key, value) => {
    content.set(utf8Decode(key), Buffer.from(value));
    return true;
  });
  return content;
}

/** The fields of InternalRaftRequest that change keys, leases, alarms or users. */
export const changeFields = [
  [4, "put"],
  [5, "deleteRange"],
  [6, "txn"],
  [7, "compact"],
  [8, "leaseGrant"],
  [9, "leaseRevoke"],
  [10, "alarm"],
  [1000, "authEnable"],
  [1011, "authDisable"],
  [1100, "userAdd"],
  [1101, "userDelete"],
  [1103, "userChangePassword"],
  [1104, "userGrantRole"],
  [1105, "userRevokeRole"],
  [1200, "roleAdd"],
  [1201, "roleDelete"],
  [1203, "roleGrantPermission"],
  [1204, "roleRevokePermission"],
] as const;
type Change = Extract<Request, { readonly type: (typeof changeFields)[number][1] }>;
const isChange = (request: Request): request is Change => changeFields.some(([, type]) => type === request.type);

/** The log also contains requests that etcd refused, so each keeps its caller. Entries of API v2 have no header. */
function requestsOf(entry: ProtoFields): LoggedRequest[] {
  if (!entry.byNumber.has(headerField)) return [];
  const header = new ProtoFields(entry.bytes(headerField));
  const name = utf8Decode(header.bytes(2));
  const identity: LoggedRequest["identity"] =
    name === "" ? { type: "anonymous" } : { type: "user", name, authRevision: header.count(3) };
  return changeFields.flatMap(([field, type]) => {
    if (!entry.byNumber.has(field)) return [];
    const bytes = entry.bytes(field);
    const request = unaryCalls[type].decodeRequest(bytes);
    return isChange(request)
      ? [{ identity: isUnchecked(request) ? { type: "member" } : identity, request: commandOf(request, bytes) }]
      : [];
  });
}

/** etcd applies these for any caller, and proposes some of them by itself. */
const isUnchecked = ({ type }: Change): boolean => type === "compact" || type === "alarm" || type === "leaseGrant";

function commandOf(request: Change, bytes: Uint8Array): LoggedRequest["request"] {
  switch (request.type) {
    case "put":
    case "deleteRange":
    case "txn":
    case "compact":
    case "leaseGrant":
    case "leaseRevoke":
    case "alarm":
      return request;
    case "userAdd":
      return {
        type: "auth",
        change: {
          ...request,
          passwordHash: request.noPassword ? "" : hashOf(request.password, new ProtoFields(bytes).bytes(4)),
        },
      };
    case "userChangePassword":
      return {
        type: "auth",
        change: { ...request, passwordHash: hashOf(request.password, new ProtoFields(bytes).bytes(3)) },
      };
    default:
      // All other changes of users and roles are replicated as the client sent them.
      return { type: "auth", change: request };
  }
}

/** etcd's default. */
const bcryptCost = 10;

/** etcd 3.4 logs the password; later releases log its hash in base64. */
const hashOf = (password: string, logged: Uint8Array): string =>
  logged.length === 0 ? hashSync(password, bcryptCost) : Buffer.from(utf8Decode(logged), "base64").toString();
