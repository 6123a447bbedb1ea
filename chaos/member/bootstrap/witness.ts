/*
 * Notices that the disk of a member was rolled back while its machine kept running. A rollback of a volume restores every
 * file with its identity, so only a record outside of that disk can show it. The member keeps its durable record
 * (../disk/durable-record.ts) in memory for that. A missing witness proves nothing: the machine may have restarted.
 */
import { hash } from "node:crypto";
import { lstatSync, mkdirSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { hexOf } from "../../../core/index.ts";
import { messageOf } from "../../../core/text.ts";
import { type DurablePlace, DurableRecord, readDurableRecord, type Writer } from "../disk/durable-record.ts";
import type { Log } from "../log/log.ts";
import type { StoredIdentity } from "./identity.ts";

const recordsMax = 1_000;

export class Witness {
  readonly #log: Log;
  /** Undefined if no record can be kept. */
  #path: string | undefined;

  /** @param path a drill's place for the record. Default: memory */
  constructor(options: { readonly dataDirectory: string; readonly path: string | undefined; readonly log: Log }) {
    this.#log = options.log;
    this.#attempt(() => {
      this.#path = options.path ?? pathInMemory(options.dataDirectory);
    });
  }

  /**
   * Compares a disk with the record of its last incarnation.
   *
   * @returns the evidence of a rollback; undefined if there is none
   */
  rollbackOf(identity: StoredIdentity, end: DurablePlace): string | undefined {
    const path = this.#path;
    const record = path === undefined ? undefined : this.#attempt(() => readDurableRecord(path));
    const { member, incarnation } = writerOf(identity);
    // Another member, or an earlier directory of this one, may have had the same path.
    if (record?.member !== member || record.incarnation < incarnation) return undefined;
    if (record.incarnation > incarnation) return `${path} records a later start of this member`;
    const isShorter = end.segment === record.segment ? end.offset < record.offset : end.segment < record.segment;
    return isShorter
      ? `${path} records that the log has reached byte ${record.offset} of ${record.segment}`
      : undefined;
  }

  /** Begins the record of a new incarnation. Later notes overwrite this one, so they need no further memory. */
  begin(identity: StoredIdentity, end: DurablePlace): DurableRecord | undefined {
    const path = this.#path;
    if (path === undefined) return undefined;
    return this.#attempt(() => {
      const record = new DurableRecord(path, writerOf(identity));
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
export const removeWitness = (dataDirectory: string): void => rmSync(pathInMemory(dataDirectory), { force: true });

const writerOf = ({ clusterId, memberId, incarnation }: StoredIdentity): Writer => ({
  member: `${hexOf(clusterId)}/${hexOf(memberId)}`,
  incarnation,
});

/** @throws if another user has taken the folder, and could forge the record */
function pathInMemory(dataDirectory: string): string {
  const userId = process.getuid?.() ?? 0;
  const folder = join(process.platform === "linux" ? "/dev/shm" : tmpdir(), `faultline-${userId}`);
  mkdirSync(folder, { recursive: true, mode: 0o700 });
  const stats = lstatSync(folder);
  if (!stats.isDirectory() || stats.uid !== userId) throw new Error(`${folder} is not a directory of this user`);
  removeOldest(folder);
  return join(folder, hash("sha256", resolve(dataDirectory)));
}

/** No member removes its record, and each takes a page of memory. A machine for tests has many short-lived members. */
function removeOldest(folder: string): void {
  const paths = readdirSync(folder).map((name) => join(folder, name));
  if (paths.length <= recordsMax) return;
  const timed = paths.map((path) => ({ path, atMs: lstatSync(path, { throwIfNoEntry: false })?.mtimeMs ?? 0 }));
  for (const { path } of timed.sort((a, b) => b.atMs - a.atMs).slice(recordsMax / 2)) rmSync(path, { force: true });
}
