/*
 * Lists the Raft log of a data directory as requests. It never shows passwords, their hashes, or tokens.
 */
import { existsSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { decodeCommand, type Entry, hexOf, readLog } from "../../../core/index.ts";
import { readSegments } from "../../member/disk.ts";
import { SnapshotError } from "../snapshot-file.ts";
import { readStockLog, type StockEntry } from "../stock/log.ts";
import type { KeyQuery } from "./contents.ts";
import type { Emit } from "./rows.ts";
import { locate } from "./source.ts";
import { type ShownRequest, stockRequestOf } from "./stock-requests.ts";

export interface LogQuery extends Pick<KeyQuery, "shownValue"> {
  readonly walDir?: string;
  readonly startIndex: number;
}

const secretFields = ["password", "passwordHash", "tokenPrefix"];

/** @throws SnapshotError; for a damaged log, after the entries before the damage */
export function listLog(path: string, query: LogQuery, emit: Emit): void {
  const location = locate(path);
  if (location.kind === "snapshot") throw new SnapshotError(`${path} is a file; only a data directory has a log`);
  const directory = findLog(query.walDir ?? location.memberDirectory);
  const list = <Logged extends { readonly index: number; readonly term: number }>(
    entries: Iterable<Logged>,
    decode: (entry: Logged) => ShownRequest,
  ): void => {
    for (const entry of entries) {
      if (entry.index < query.startIndex) continue;
      const { user, request } = decode(entry);
      const { type, ...fields } = request;
      if (!emit({ index: entry.index, term: entry.term, user, type, request: shownFields(fields, query) })) return;
    }
  };
  if (location.kind === "etcd") {
    const entries: StockEntry[] = [];
    try {
      readStockLog(directory, entries);
    } finally {
      list(entries, stockRequestOf);
    }
    return;
  }
  const log = readLog(readSegments(directory));
  list(log.ok ? log.entries : (log.damage?.before?.entries ?? []), requestOf);
  if (!log.ok) throw new SnapshotError(`${directory}: ${log.reason}`);
}

/** @param home the directory `member`, or a --wal-dir of etcd or Faultline */
export function logIn(home: string): string | undefined {
  const holdsLog = (path: string) => existsSync(path) && readdirSync(path).some((name) => name.endsWith(".wal"));
  return [join(home, "wal"), home].find(holdsLog);
}

/** Like `logIn`. @throws SnapshotError */
export function findLog(home: string): string {
  const directory = logIn(home);
  if (directory === undefined) throw new SnapshotError(`${home} contains no log; give the --wal-dir of this member`);
  return directory;
}

function requestOf({ kind, data }: Entry): ShownRequest {
  if (kind === "empty") return { request: { type: kind } };
  const { identity, request } = decodeCommand(data);
  const user = identity?.type === "user" ? identity.name : undefined;
  return { user, request: request.type === "auth" ? request.change : request };
}

/** Omits secrets and defaults, and replaces each value by its size unless values are wanted. */
function shownFields(fields: object, query: LogQuery): object {
  const shown = (value: unknown): unknown => {
    if (typeof value === "bigint") return hexOf(value);
    if (Array.isArray(value)) return value.map(shown);
    const isMessage = typeof value === "object" && value !== null && !(value instanceof Uint8Array);
    return isMessage ? shownFields(value, query) : value;
  };
  const entries = Object.entries(fields).flatMap(([name, value]: [string, unknown]) => {
    // A comparison with the number 0 is not a default.
    if (secretFields.includes(name) || (!value && name !== "number")) return [];
    if (name !== "value" || !(value instanceof Uint8Array)) return [[name, shown(value)]];
    return [query.shownValue === undefined ? ["size", value.length] : [name, query.shownValue(value)]];
  });
  return Object.fromEntries(entries);
}
