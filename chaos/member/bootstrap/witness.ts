import { hash } from "node:crypto";
import { lstatSync, mkdirSync, readdirSync, rmSync, statSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { messageOf } from "../../../core/text.ts";
import { type DurablePlace, DurableRecord, readDurableRecord } from "../disk/durable-record.ts";
import type { Log } from "../log/log.ts";
import type { StoredIdentity } from "./identity.ts";

const recordsMax = 1_000;

/**
 * Returns the id for a directory that `etcdutl` or release 0.6.0 has written without one. A rollback to an image from
 * before the id was stored gives the same id again.
 */
export function firstDirectoryId(memberDirectory: string, { clusterId, memberId }: StoredIdentity): string {
  const { ino, birthtimeNs } = statSync(memberDirectory, { bigint: true });
  return hash("sha256", `${clusterId} ${memberId} ${ino} ${birthtimeNs}`).slice(0, 36);
}

export class Witness {
  readonly #drillPath: string | undefined;
  readonly #log: Log;

  /** @param drillPath a drill's place for the record. Default: memory */
  constructor(drillPath: string | undefined, log: Log) {
    this.#drillPath = drillPath;
    this.#log = log;
  }

  /**
   * Compares a disk with the record of its last incarnation.
   *
   * @returns the evidence of a rollback; undefined if there is none
   */
  rollbackOf({ directoryId, incarnation }: StoredIdentity, end: DurablePlace): string | undefined {
    if (directoryId === undefined) return undefined;
    return this.#attempt(() => {
      const path = this.#drillPath ?? pathInMemory(directoryId);
      const record = readDurableRecord(path);
      if (record?.directoryId !== directoryId || record.incarnation < incarnation) return undefined;
      if (record.incarnation > incarnation) return `${path} records a later start of this member`;
      const { segment, offset, isSynced } = record;
      const isShorter = end.segment === segment ? end.offset < offset : end.segment < segment;
      // A start records the log as it has found it, and may then remove a torn end.
      return isSynced && isShorter
        ? `${path} records that the log has reached byte ${offset} of ${segment}`
        : undefined;
    });
  }

  /** Begins the record of a new incarnation. Later notes overwrite this one, so they need no further memory. */
  begin({ directoryId, incarnation }: StoredIdentity, end: DurablePlace): DurableRecord | undefined {
    if (directoryId === undefined) return undefined;
    return this.#attempt(() => {
      const record = new DurableRecord(this.#drillPath ?? pathInMemory(directoryId), { directoryId, incarnation });
      record.note(end);
      return record;
    });
  }

  #attempt<Result>(work: () => Result): Result | undefined {
    try {
      return work();
    } catch (error) {
      this.#log.warn("cannot use the witness file, so only other members can notice a rollback of this disk", {
        error: messageOf(error),
      });
      return undefined;
    }
  }
}

/** Removes the witness in memory, as a restart of the machine does. For tests. */
export const removeWitness = (directoryId: string): void => rmSync(pathInMemory(directoryId), { force: true });

/** @throws if another user has taken the folder, and could forge the record */
function pathInMemory(directoryId: string): string {
  const userId = process.getuid?.() ?? 0;
  const folder = join(process.platform === "linux" ? "/dev/shm" : tmpdir(), `faultline-${userId}`);
  mkdirSync(folder, { recursive: true, mode: 0o700 });
  const stats = lstatSync(folder);
  if (!stats.isDirectory() || stats.uid !== userId) throw new Error(`${folder} is not a directory of this user`);
  removeOldest(folder);
  return join(folder, directoryId);
}

/** No member removes its record, and each takes a page of memory. A machine for tests has many short-lived members. */
function removeOldest(folder: string): void {
  const paths = readdirSync(folder).map((name) => join(folder, name));
  if (paths.length <= recordsMax) return;
  const timed = paths.map((path) => ({ path, atMs: lstatSync(path, { throwIfNoEntry: false })?.mtimeMs ?? 0 }));
  for (const { path } of timed.sort((a, b) => b.atMs - a.atMs).slice(recordsMax / 2)) rmSync(path, { force: true });
}
