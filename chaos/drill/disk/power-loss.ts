/*
 * Simulates a power loss on the files of a killed member: removes the bytes that no sync had covered, up to a random
 * position. A drill uses this where it cannot serve the disks itself. A kill alone loses nothing, because the system's page cache keeps all written bytes.
 *
 * Log: a prefix of the unsynced bytes survives. It ends between two records or inside one; the rest is missing or zero.
 * Segments whose directory entries were not synced are missing or empty.
 *
 * Backend: no committed data can be lost. LMDB syncs each commit before it returns, and writes only to pages that no
 * reader uses. A commit in progress loses the pages that it added.
 *
 * The simulated disk may lose more (`test/chaos/member/contract`). Reordered writes, and disks that report a sync that did
 * not happen, are not simulated.
 */
import { existsSync, readdirSync, readFileSync, rmSync, statSync, truncateSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { frameEnd, type Random } from "../../../core/index.ts";
import type { DurablePlace } from "../../member/disk/durable-record.ts";
import { backendsOf, committedBytes } from "./backend-file.ts";

/** Unsynced bytes of the log, in the order in which they were written. */
interface Unsynced {
  readonly segment: string;
  /** The whole file. */
  readonly bytes: Uint8Array;
  readonly from: number;
  /** Position after the last byte that is not zero. */
  readonly to: number;
}

/**
 * @param dataDirectory data directory of a Faultline member that is down
 * @param durable end of the synced part of its log
 * @returns the loss, as a phrase
 */
export function losePower(dataDirectory: string, durable: DurablePlace, random: Random): string {
  const log = cutLog(join(dataDirectory, "member", "wal"), durable, random.fork("log"));
  const backend = cutBackend(join(dataDirectory, "member", "snap"));
  return backend === undefined ? log : `${log}, ${backend}`;
}

/** @returns the loss, as a phrase */
export function cutLog(directory: string, durable: DurablePlace, random: Random): string {
  const unsynced = unsyncedOf(directory, durable);
  const total = unsynced.reduce((sum, { from, to }) => sum + to - from, 0);
  if (total === 0) {
    // Segments without data lose only their directory entries.
    for (const { segment } of unsynced) if (segment > durable.segment) rmSync(join(directory, segment));
    return "every byte of its log was synced";
  }
  const cut = chooseCut(unsynced, random);
  const leavesZeros = random.below(2) === 0;
  let before = 0;
  for (const { segment, bytes, from, to } of unsynced) {
    const keep = Math.min(Math.max(cut.keptBytes - before, 0), to - from);
    // A segment is created before the end of the previous one is written.
    const isCreated = segment === durable.segment || cut.keptBytes >= before;
    before += to - from;
    if (isCreated && keep === to - from) continue;
    const path = join(directory, segment);
    if (!isCreated) rmSync(path);
    else if (leavesZeros) writeFileSync(path, bytes.fill(0, from + keep), { flag: "r+" });
    else truncateSync(path, from + keep);
  }
  const end = cut.keptBytes === total ? "all of them survive" : `${total - cut.keptBytes} are lost${cut.how}`;
  return `of ${total} bytes of its log that were not synced ${end}`;
}

function unsyncedOf(directory: string, durable: DurablePlace): Unsynced[] {
  const names = existsSync(directory) ? readdirSync(directory).sort((a, b) => (a < b ? -1 : 1)) : [];
  return names
    .filter((segment) => segment >= durable.segment)
    .map((segment) => {
      const bytes = new Uint8Array(readFileSync(join(directory, segment)));
      const from = segment === durable.segment ? durable.offset : 0;
      return { segment, bytes, from, to: Math.max(from, bytes.findLastIndex((byte) => byte !== 0) + 1) };
    });
}

/** Chooses a random end of the surviving bytes: between two records or inside one, with equal probability. */
function chooseCut(
  unsynced: readonly Unsynced[],
  random: Random,
): { readonly keptBytes: number; readonly how: string } {
  const borders = [0];
  let before = 0;
  for (const { bytes, from, to } of unsynced) {
    for (let at: number | undefined = from; at !== undefined && at < to;) {
      at = frameEnd(bytes, at);
      if (at !== undefined && at <= to) borders.push(before + at - from);
    }
    before += to - from;
    if (borders.at(-1) !== before) borders.push(before);
  }
  const position = random.below(borders.length);
  const [border = 0, next] = borders.slice(position);
  const isTorn = next !== undefined && next > border + 1 && random.below(2) === 0;
  if (isTorn) return { keptBytes: border + 1 + random.below(next - border - 1), how: ", torn inside a record" };
  return { keptBytes: border, how: "" };
}

/** Truncates the file after the last page of the latest commit. Returns a phrase, or undefined if nothing was cut. */
export function cutBackend(directory: string): string | undefined {
  let cutBytes = 0;
  for (const backend of backendsOf(directory)) {
    const file = join(backend, "data.mdb");
    const excessBytes = statSync(file).size - committedBytes(backend);
    if (excessBytes <= 0) continue;
    truncateSync(file, committedBytes(backend));
    cutBytes += excessBytes;
  }
  return cutBytes === 0 ? undefined : `${cutBytes} bytes of a commit in progress are lost`;
}
