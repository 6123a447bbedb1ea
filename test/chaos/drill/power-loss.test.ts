/*
 * The effect of a simulated power loss on a log: it removes only an unsynced end, cut between two records or inside
 * one.
 */
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test } from "vitest";
import { cutLog } from "../../../chaos/drill/disk/power-loss.ts";
import { seededRandom } from "../../../chaos/member/random.ts";
import { recordOverheadBytes, sealRecord } from "../../../core/storage/record.ts";

let directory: string;
beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), "faultline-powerloss-"));
});
afterEach(() => rmSync(directory, { recursive: true }));

/** Consecutive records with payloads of these lengths and without zero bytes. */
function records(lengths: readonly number[]): Uint8Array {
  const bytes: number[] = [];
  for (const length of lengths) {
    const record = new Uint8Array(recordOverheadBytes + length).fill(7);
    const place = { sequence: 0, offset: bytes.length };
    sealRecord(record, { kind: "write", place, owner: 5, link: 0, solid: { sequence: 0, offset: 0 } });
    bytes.push(...record);
  }
  return Uint8Array.from(bytes);
}
const preallocated = new Uint8Array(4_000);
const written = (name: string): Uint8Array => {
  const bytes = new Uint8Array(readFileSync(join(directory, name)));
  return bytes.subarray(0, bytes.findLastIndex((byte) => byte !== 0) + 1);
};

test("a power loss keeps the synced bytes and a prefix of the rest, which can end inside a record", () => {
  const log = records([40, 60, 80, 100]);
  const borders = [67, 154, 261, 388];
  const durable = { segment: "0", offset: borders[0] ?? 0 };
  const ends = new Set<number>();
  const sizes = new Set<number>();
  for (let seed = 0; seed < 200; seed++) {
    writeFileSync(join(directory, "0"), Buffer.concat([log, preallocated]));
    cutLog(directory, durable, seededRandom(`${seed}`));
    const found = written("0");
    // The file can be shorter or end in zeros, but the remaining bytes are unchanged.
    expect(Buffer.compare(found, log.subarray(0, found.length))).toBe(0);
    expect(found.length).toBeGreaterThanOrEqual(durable.offset);
    ends.add(found.length);
    sizes.add(readFileSync(join(directory, "0")).length);
  }
  for (const border of borders) expect(ends).toContain(border);
  expect([...ends].some((end) => !borders.includes(end))).toBe(true);
  // Both outcomes occur: zeros in place of the lost bytes, and a truncated file.
  expect(sizes).toContain(log.length + preallocated.length);
  expect(sizes).toContain(borders[0]);
});

test("a power loss removes a segment after the cut whose directory entry was not synced", () => {
  const log = records([40, 60]);
  const outcomes = new Set<string>();
  for (let seed = 0; seed < 60; seed++) {
    rmSync(directory, { recursive: true });
    mkdirSync(directory);
    writeFileSync(join(directory, "0"), log);
    writeFileSync(join(directory, "1"), log);
    cutLog(directory, { segment: "0", offset: 67 }, seededRandom(`${seed}`));
    const names = readdirSync(directory).sort();
    if (names.includes("1")) expect(written("0").length).toBe(log.length);
    outcomes.add(names.join());
  }
  expect(outcomes).toEqual(new Set(["0", "0,1"]));
});

test("a power loss removes nothing from a fully synced log", () => {
  const log = records([40, 60]);
  writeFileSync(join(directory, "0"), Buffer.concat([log, preallocated]));
  const said = cutLog(directory, { segment: "0", offset: log.length }, seededRandom("1"));
  expect(said).toBe("every byte of its log was synced");
  expect(readFileSync(join(directory, "0")).length).toBe(log.length + preallocated.length);
});
