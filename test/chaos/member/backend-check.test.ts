/*
 * Damaged files that LMDB must not open, because it would crash the process. If the check accepts one of them, this
 * test process crashes too.
 */

import {
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  statSync,
  truncateSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { problemOfBackend } from "../../../chaos/member/backend/check.ts";
import { intactParts } from "../../../chaos/member/backend/intact-parts.ts";
import { openBackend } from "../../../chaos/member/backend.ts";
import { BackendError, DamagedBackend } from "../../../chaos/member/start-error.ts";
import { buckets, bytesOfText, textOfBytes } from "../../../core/index.ts";

const pageBytes = 4096;
let home = "";
let original: Buffer;
let beforeLastCommit: Buffer;

beforeAll(() => {
  // In memory if possible, because each file is synced once or twice.
  home = mkdtempSync(join(existsSync("/dev/shm") ? "/dev/shm" : tmpdir(), "faultline-backend-check-"));
  const { backend } = openBackend(join(home, "original"));
  // Several commits create free pages. There are enough keys for two levels of branch pages, and values with overflow
  // pages.
  for (let round = 0; round < 4; round++) {
    beforeLastCommit = readFileSync(join(home, "original", "db-1", "data.mdb"));
    for (let number = 0; number < 400; number++) {
      const value = bytesOfText(`${number}.${round}`.repeat(number % 100 === 0 ? 2_000 : 8));
      if (number % 4 >= round) backend.put("key", bytesOfText(`key ${String(number).padStart(200, "0")}`), value);
    }
    backend.put("meta", bytesOfText("round"), bytesOfText(String(round)));
    backend.commit();
  }
  backend.close();
  original = readFileSync(join(home, "original", "db-1", "data.mdb"));
});
afterAll(() => rmSync(home, { recursive: true }));

let copies = 0;
/** Creates the directory of a backend with this content. */
function directoryWith(bytes: Uint8Array): string {
  const directory = join(home, `copy-${copies++}`);
  mkdirSync(join(directory, "db-1"), { recursive: true });
  writeFileSync(join(directory, "db-1", "data.mdb"), bytes);
  return directory;
}

/** Returns all keys and values, and then shows that the backend can be written. */
function contentOf(directory: string): string[] {
  const { backend } = openBackend(directory);
  try {
    const entries: string[] = [];
    const add = (key: Uint8Array, value: Uint8Array) => entries.push(`${textOfBytes(key)}=${textOfBytes(value)}`) > 0;
    for (const bucket of buckets) backend.scan(bucket, { from: new Uint8Array(0), to: undefined }, add);
    backend.put("meta", bytesOfText("after"), bytesOfText("all"));
    backend.commit();
    return entries;
  } finally {
    backend.close();
  }
}

let intact: string[][] | undefined;
/**
 * The checksums find the changes that leave the trees valid. A flip in the number of a commit can select the previous one,
 * which looks like a crash: the log supplies the rest.
 */
function expectWholeOrDamaged(directory: string): void {
  intact ??= [original, beforeLastCommit].map((bytes) => contentOf(directoryWith(bytes)));
  let found: string[];
  try {
    found = contentOf(directory);
  } catch (error) {
    if (error instanceof DamagedBackend) return;
    throw error;
  }
  expect(intact).toContainEqual(found);
}

describe("a backend's file", () => {
  test("is accepted as LMDB wrote it, and empty after an interrupted start", () => {
    expect(problemOfBackend(join(home, "original", "db-1"))).toBeUndefined();
    expect(problemOfBackend(join(directoryWith(new Uint8Array(0)), "db-1"))).toBeUndefined();
  });

  test("that ends before its last page, as after a large deletion, is accepted and stays unchanged", () => {
    const directory = join(home, "short");
    const { backend } = openBackend(directory);
    const keys = Array.from({ length: 600 }, (_, number) => bytesOfText(String(number).padStart(17, "0")));
    backend.put("meta", bytesOfText("kept"), bytesOfText("value"));
    backend.commit();
    const path = join(directory, "db-1", "data.mdb");
    const isShort = (): boolean => statSync(path).size < backend.size().allocatedBytes;
    for (let count = 50; count <= keys.length && !isShort(); count += 50) {
      for (const key of keys.slice(0, count)) backend.put("key", key, new Uint8Array(1_500));
      backend.commit();
      for (const key of keys.slice(0, count)) backend.delete("key", key);
      backend.commit();
    }
    expect(isShort()).toBe(true);
    backend.close();
    const before = readFileSync(path);
    const reopened = openBackend(directory).backend;
    expect(reopened.get("meta", bytesOfText("kept"))).toEqual(bytesOfText("value"));
    reopened.close();
    expect(readFileSync(path).equals(before)).toBe(true);
    contentOf(directory);
  });

  test("whose meta page names a last page far beyond its end is refused", () => {
    const bytes = Buffer.from(original);
    for (const meta of [0, pageBytes]) bytes.writeBigUInt64LE(2n ** 36n, meta + 144);
    expect(problemOfBackend(join(directoryWith(bytes), "db-1"))).toContain("but its newest commit goes up to offset");
  });

  test("that was truncated is refused by its length, unless only free pages are missing", () => {
    const directory = directoryWith(original);
    const path = join(directory, "db-1", "data.mdb");
    const whole = contentOf(directoryWith(original));
    for (let size = original.length - 1; size > 0; size -= 4_001) {
      truncateSync(path, size);
      const found = problemOfBackend(join(directory, "db-1"));
      if (found === undefined) {
        expect(contentOf(directoryWith(original.subarray(0, size)))).toEqual(whole);
        continue;
      }
      expect(found).toMatch(
        size < 2 * pageBytes ? /offset \d+: the file ends/ : `${path}, offset ${size}: the file ends here`,
      );
      expect(() => openBackend(directory)).toThrow(BackendError);
    }
  });

  test("of another format is refused", () => {
    for (const byte of [0, 0x5a, 0xff]) {
      const bytes = Buffer.alloc(original.length, byte);
      expect(problemOfBackend(join(directoryWith(bytes), "db-1"))).toContain(
        "offset 0: this is not the start of an LMDB file",
      );
    }
  });

  test("of whose pages two changed places, or one is zeros, is refused by the place, or the page is a free one", () => {
    let refused = 0;
    for (let page = 2; page < original.length / pageBytes - 1; page++) {
      const zeros = Buffer.from(original).fill(0, page * pageBytes, (page + 1) * pageBytes);
      const swapped = Buffer.from(original);
      original.copy(swapped, page * pageBytes, (page + 1) * pageBytes, (page + 2) * pageBytes);
      original.copy(swapped, (page + 1) * pageBytes, page * pageBytes, (page + 1) * pageBytes);
      for (const bytes of [zeros, swapped]) {
        const directory = directoryWith(bytes);
        const found = problemOfBackend(join(directory, "db-1"));
        if (found === undefined) expectWholeOrDamaged(directory);
        else {
          expect(found).toMatch(/data\.mdb, offset \d+: /);
          refused += 1;
        }
        rmSync(directory, { recursive: true });
      }
    }
    expect(refused).toBeGreaterThan(50);
  });

  test("with any bit flipped where LMDB keeps its own is refused, or can be read and written", () => {
    // The two meta pages, and for every fourth page the header, some entry offsets and the bytes there.
    const offsets = Array.from({ length: 40 }, (_, word) => [16 + 4 * word, pageBytes + 16 + 4 * word]).flat();
    for (let page = 2; page < original.length / pageBytes; page += 4) {
      const at = page * pageBytes;
      const entry = at + 24 + (original.readUInt16LE(at + 24) % (pageBytes - 32));
      offsets.push(
        at,
        at + 4,
        at + 18,
        at + 20,
        at + 22,
        at + 24,
        at + 25,
        at + 27,
        entry,
        entry + 2,
        entry + 4,
        entry + 6,
      );
    }
    let refused = 0;
    for (const [turn, offset] of offsets.entries()) {
      const bytes = Buffer.from(original);
      bytes[offset] = (bytes[offset] as number) ^ (1 << (turn % 8));
      const directory = directoryWith(bytes);
      const found = problemOfBackend(join(directory, "db-1"));
      if (found === undefined) expectWholeOrDamaged(directory);
      else {
        refused += 1;
        // A repair reads the intact buckets of this file.
        expect(intactParts(directory).membership?.records ?? []).toEqual([]);
      }
      rmSync(directory, { recursive: true });
    }
    expect(refused).toBeGreaterThan(offsets.length / 4);
  });

  test("that is a directory, or whose lock is one, is refused", () => {
    const directory = join(home, "directories");
    cpSync(join(home, "original"), directory, { recursive: true });
    const lock = join(directory, "db-1", "lock.mdb");
    rmSync(lock, { force: true });
    mkdirSync(lock);
    expect(() => openBackend(directory)).toThrow(`${lock} is not a file`);
  });
});

test("old contents are kept until the newest one was checked", () => {
  const directory = join(home, "two");
  cpSync(join(home, "original"), directory, { recursive: true });
  cpSync(join(directory, "db-1"), join(directory, "db-2"), { recursive: true });
  mkdirSync(join(directory, "db-3.part"));
  const { backend } = openBackend(directory);
  expect(problemOfBackend(join(directory, "db-1"))).toBeUndefined();
  backend.removeStale();
  expect(readFileSync(join(directory, "db-2", "data.mdb"))).toHaveLength(original.length);
  expect(() => readFileSync(join(directory, "db-1", "data.mdb"))).toThrow("ENOENT");
  expect(() => readFileSync(join(directory, "db-3.part"))).toThrow("ENOENT");
  backend.close();
});
