/*
 * The checksums of the real backend's records, and the migration of a file without them.
 */
import { cpSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { open } from "lmdb";
import { describe, expect, onTestFinished, test } from "vitest";
import { withSource } from "../../../chaos/ctl/inspect/source.ts";
import { problemOfBackend } from "../../../chaos/member/backend/check.ts";
import { defragment } from "../../../chaos/member/backend/defragment.ts";
import { flags, formatKey } from "../../../chaos/member/backend/lmdb-format.ts";
import { type LmdbBackend, openBackend } from "../../../chaos/member/backend.ts";
import { DamagedBackend } from "../../../chaos/member/start-error.ts";
import {
  type BackendReader,
  buckets,
  bytesOfText,
  emptyBytes,
  openRecord,
  sealRecord,
  textOfBytes,
} from "../../../core/index.ts";
import { temporaryFolder } from "../../kit/temporary-folder.ts";

const all = { from: emptyBytes, to: undefined };
const encodings = { encoding: "binary", keyEncoding: "binary" } as const;

function opened(directory: string): LmdbBackend {
  const { backend } = openBackend(directory);
  onTestFinished(() => backend.close());
  return backend;
}

function contentOf(reader: BackendReader): string[] {
  const found: string[] = [];
  for (const bucket of buckets)
    reader.scan(bucket, all, (key, value) => found.push(`${bucket} ${textOfBytes(key)}=${textOfBytes(value)}`) > 0);
  return found;
}

/** Overwrites bytes of the file. LMDB maps it, so an open backend sees the change. */
function change(backend: LmdbBackend, from: string, to: string): void {
  const path = join(backend.directory, "db-1", "data.mdb");
  const before = readFileSync(path, "latin1");
  expect(before).toContain(from);
  writeFileSync(path, before.replaceAll(from, to), { encoding: "latin1", flag: "r+" });
}

test("the stored form of a record stays as it is", () => {
  const stored = sealRecord("key", bytesOfText("k"), bytesOfText("value"), new Uint8Array(9));
  expect(Buffer.from(stored).toString("hex")).toBe("76616c75656b9b7e39");
});

test("a checksum covers each bit of the record, its key and its bucket", () => {
  const key = bytesOfText("name");
  const stored = sealRecord("lease", key, bytesOfText("value"), new Uint8Array(9));
  const flips = (bytes: Uint8Array): Uint8Array[] =>
    Array.from({ length: 8 * bytes.length }, (_, bit) =>
      bytes.with(bit >> 3, (bytes[bit >> 3] ?? 0) ^ (1 << (bit & 7))),
    );
  expect(openRecord("lease", key, stored)).toEqual(bytesOfText("value"));
  expect(buckets.filter((bucket) => openRecord(bucket, key, stored))).toEqual(["lease"]);
  expect(flips(stored).filter((flipped) => openRecord("lease", key, flipped))).toEqual([]);
  expect(flips(key).filter((flipped) => openRecord("lease", flipped, stored))).toEqual([]);
  for (const length of [0, 3, 4]) expect(openRecord("lease", key, new Uint8Array(length))).toBeUndefined();
});

describe("a damaged record", () => {
  const keyOf = (number: number): Uint8Array => bytesOfText(`name-${number}`);
  function filled(directory = temporaryFolder()): LmdbBackend {
    const backend = opened(directory);
    for (let number = 1; number <= 7; number++) backend.put("lease", keyOf(number), bytesOfText(`value-${number}`));
    backend.commit();
    return backend;
  }

  test.for([
    ["value", "value-4", "value-0"],
    ["key, which has become lower,", "name-4", "name-0"],
    ["key, which has become higher,", "name-4", "name-9"],
  ] as const)("with a flip in its %s fails each read that needs it", ([, from, to]) => {
    const backend = filled();
    change(backend, from, to);
    const view = backend.openView();
    onTestFinished(() => view.close());
    expect(() => backend.getLent("lease", keyOf(4))).toThrow(DamagedBackend);
    for (const reader of [backend, view]) {
      expect(() => reader.get("lease", keyOf(4))).toThrow(DamagedBackend);
      for (const range of [all, { from: keyOf(4), to: keyOf(5) }, { from: keyOf(2), to: keyOf(6) }]) {
        expect(() => reader.scan("lease", range, () => true)).toThrow(DamagedBackend);
        expect(() => reader.scanLent("lease", range, () => true)).toThrow(DamagedBackend);
      }
    }
  });

  test("ends all commits, because its read may have interrupted an entry", () => {
    const backend = filled();
    change(backend, "value-4", "value-0");
    backend.put("meta", bytesOfText("half"), emptyBytes);
    expect(() => backend.get("lease", keyOf(4))).toThrow(DamagedBackend);
    expect(() => backend.commit()).toThrow(DamagedBackend);
  });

  test("gets no new checksum from a defragmentation", async () => {
    const backend = filled();
    change(backend, "value-4", "value-0");
    await expect(defragment(backend)).rejects.toThrow('record 6e616d652d34 of bucket "lease" is damaged');
    expect(readdirSync(backend.directory)).toEqual(["db-1"]);
  });

  test("is not hidden by damage to the name of its bucket", () => {
    const backend = filled();
    change(backend, "lease\0", "leasd\0");
    expect(() => openBackend(backend.directory)).toThrow("a tree with an unknown name");
  });
});

test.for([-3, -1, 1, 3])("a key of a branch page that is off by %d fails the start, and hides no record", (shift) => {
  const backend = opened(temporaryFolder());
  const keyOf = (number: number): Uint8Array => bytesOfText(`name-${100 + number}`);
  const numbers = Array.from({ length: 60 }, (_, number) => number);
  for (const number of numbers) backend.put("lease", keyOf(number), new Uint8Array(200));
  backend.commit();
  const content = join(backend.directory, "db-1");
  expect(problemOfBackend(content)).toBeUndefined();
  const file = readFileSync(join(content, "data.mdb"));
  let branch = 0;
  while (file.readUInt16LE(branch + 18) !== flags.branch) branch += file.readUInt32LE(48);
  const at = file.indexOf("name-", branch) + "name-".length;
  file.write(String(Number(file.toString("latin1", at, at + 3)) + shift), at);
  writeFileSync(join(content, "data.mdb"), file, { flag: "r+" });
  expect(problemOfBackend(content)).toContain("a branch page and its children have keys out of order");

  const view = backend.openView();
  onTestFinished(() => view.close());
  /** Returns how many reads find the damage. All others must be right. */
  const failuresOf = (read: (number: number) => void): number =>
    numbers.filter((number) => {
      try {
        read(number);
        return false;
      } catch (error) {
        if (error instanceof DamagedBackend) return true;
        throw error;
      }
    }).length;
  for (const reader of [backend, view]) {
    expect(failuresOf((number) => expect(reader.get("lease", keyOf(number))).toBeDefined())).toBe(Math.abs(shift));
    const countFrom = (from: Uint8Array): number => {
      let count = 0;
      reader.scanLent("lease", { from, to: undefined }, () => ++count > 0);
      return count;
    };
    expect(failuresOf((number) => expect(countFrom(keyOf(number))).toBe(60 - number))).toBeLessThanOrEqual(3);
    // A scan in slices resumes at the smallest key after the last one.
    const resume = (number: number): void => expect(countFrom(Uint8Array.of(...keyOf(number), 0))).toBe(59 - number);
    expect(failuresOf(resume)).toBeLessThanOrEqual(3);
  }
});

describe("a backend of release 0.6.0", () => {
  const values = ["", "abc", "x".repeat(100_000)];
  const content = buckets.flatMap((bucket) => values.map((value, number) => `${bucket} k${number}=${value}`));

  /** Returns a data directory whose backend has plain values and no number of its format. */
  async function oldDirectory(): Promise<{ readonly data: string; readonly snap: string }> {
    const data = temporaryFolder();
    const snap = join(data, "member", "snap");
    const root = open({ path: join(snap, "db-1"), noSubdir: false, overlappingSync: false, maxDbs: 11, ...encodings });
    for (const name of buckets) {
      const database = root.openDB({ name, ...encodings });
      for (const [number, value] of values.entries()) database.putSync(Buffer.from(`k${number}`), Buffer.from(value));
    }
    await root.close();
    return { data, snap };
  }

  test("gets checksums when it is opened, and keeps its content", async () => {
    const { snap } = await oldDirectory();
    const { backend } = openBackend(snap);
    expect(contentOf(backend)).toEqual(content);
    backend.close();
    expect(contentOf(opened(snap))).toEqual(content);
    expect(readdirSync(snap)).toEqual(["db-2"]);
    expect(readFileSync(join(snap, "db-2", "data.mdb")).includes(formatKey)).toBe(true);
  });

  test.for(["db-2.part", "db-2"])("keeps its content after a crash that leaves %s beside it", async (name) => {
    const [{ snap }, done] = [await oldDirectory(), await oldDirectory()];
    opened(done.snap);
    mkdirSync(join(snap, name));
    const file = readFileSync(join(done.snap, "db-2", "data.mdb"));
    writeFileSync(join(snap, name, "data.mdb"), name === "db-2" ? file : file.subarray(0, 20_000));
    const backend = opened(snap);
    backend.removeStale();
    expect(contentOf(backend)).toEqual(content);
    expect(readdirSync(snap)).toEqual(["db-2"]);
  });

  test("is not changed by a tool that reads it", async () => {
    const { data, snap } = await oldDirectory();
    cpSync(join(snap, "db-1", "data.mdb"), join(data, "before"));
    const found: string[] = [];
    withSource(data, (source) => source.scan("lease", (_key, value) => found.push(textOfBytes(value)) > 0));
    expect(found).toEqual(values);
    expect(readFileSync(join(snap, "db-1", "data.mdb")).equals(readFileSync(join(data, "before")))).toBe(true);
  });
});

test("a backend of a later format is refused, and is not called damaged", async () => {
  const directory = temporaryFolder();
  const root = open({ path: join(directory, "db-1"), noSubdir: false, overlappingSync: false, ...encodings });
  root.putSync(formatKey, sealRecord("meta", formatKey, Uint8Array.of(3), new Uint8Array(5)));
  await root.close();
  expect(() => openBackend(directory)).toThrow("has format 3, and this release reads formats up to 2; use the release");
});
