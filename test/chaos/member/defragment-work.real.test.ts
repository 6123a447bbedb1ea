/*
 * The work that a defragmentation and a received snapshot do between two turns of the event loop, counted in bytes and
 * calls, and what a crash between those turns leaves.
 */
import fs, { cpSync, mkdtempSync, readdirSync, rmSync } from "node:fs";
import fsPromises from "node:fs/promises";
import { syncBuiltinESMExports } from "node:module";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setImmediate as nextTurn } from "node:timers/promises";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { defragment } from "../../../chaos/member/backend/defragment.ts";
import { hashOfBackend } from "../../../chaos/member/backend/etcd-backend.ts";
import { bytesPerCommit, costOf, Install } from "../../../chaos/member/backend/install.ts";
import { type LmdbBackend, openBackend } from "../../../chaos/member/backend.ts";
import { utf8Encode } from "../../../core/index.ts";
import { waitUntil } from "../../kit/wait-until.ts";

const mib = 1024 * 1024;
const valueBytes = mib / 16;

let home: string;
let directory: string;
let backend: LmdbBackend;
let written: number;
beforeEach(() => {
  home = mkdtempSync(join(tmpdir(), "faultline-defragment-"));
  directory = join(home, "snap");
  backend = openBackend(directory).backend;
  written = 0;
});
afterEach(() => {
  vi.restoreAllMocks();
  syncBuiltinESMExports();
  backend.close();
  rmSync(home, { recursive: true, force: true });
});

const keyOf = (number: number): Uint8Array => utf8Encode(`k${String(number).padStart(6, "0")}`);

/** Commits new keys, and overwrites one key with their number, so that the order of the writes matters. */
function write(bytes: number): void {
  for (let done = 0; done < bytes; done += valueBytes) {
    backend.put("key", keyOf(written), new Uint8Array(valueBytes).fill(written++));
  }
  backend.put("meta", keyOf(0), keyOf(written));
  backend.commit();
}

function expectAllWrites(from: LmdbBackend): void {
  expect(from.get("meta", keyOf(0))).toEqual(keyOf(written));
  const numbers = Array.from({ length: written }, (_none, number) => number);
  expect(numbers.map((number) => from.get("key", keyOf(number))?.[0])).toEqual(numbers.map((number) => number % 256));
}

/** Opens a copy of the files as a start after a kill would. */
function expectRecovery(): void {
  const image = join(home, "image");
  cpSync(directory, image, { recursive: true });
  const recovered = openBackend(image).backend;
  recovered.removeStale();
  expectAllWrites(recovered);
  expect(readdirSync(image)).toHaveLength(1);
  recovered.close();
  rmSync(image, { recursive: true });
}

test("the copy catches up in slices, although each turn writes more than the fixed part of a slice", async () => {
  write(mib);
  const rewrite = backend.beginRewrite();
  const [backlogBytes, turnBytes] = [8 * mib, 2 * bytesPerCommit];
  write(backlogBytes);
  const added = vi.spyOn(Install.prototype, "catchUp");
  const catchUp = (): boolean => {
    write(turnBytes);
    return rewrite.catchUp();
  };
  await defragment({ beginRewrite: () => ({ ...rewrite, catchUp }) });
  const slices = added.mock.calls.map(([writes]) => writes.reduce((sum, each) => sum + costOf(each), 0));
  expect(Math.max(...slices)).toBeLessThan(turnBytes + bytesPerCommit + 2 * valueBytes);
  expect(slices.length).toBeLessThanOrEqual((backlogBytes + turnBytes) / bytesPerCommit + 2);
  // The step that replaces the backend.
  expect(slices.at(-1)).toBe(0);
  expectAllWrites(backend);
});

test("a kill between two slices loses no commit", async () => {
  write(mib);
  const rewrite = backend.beginRewrite();
  write(2 * mib);
  const catchUp = vi.fn(() => {
    const isDone = rewrite.catchUp();
    write(valueBytes);
    expectRecovery();
    return isDone;
  });
  await defragment({ beginRewrite: () => ({ ...rewrite, catchUp }) });
  expect(catchUp.mock.calls.length).toBeGreaterThan(1);
  expectRecovery();
});

test("a snapshot that arrives between two slices ends the defragmentation", async () => {
  const rewrite = backend.beginRewrite();
  write(2 * mib);
  expect(rewrite.catchUp()).toBe(false);
  backend.beginInstall().abort();
  expect(() => rewrite.catchUp()).toThrow("replaced by a snapshot");
  rewrite.abort();
  expectAllWrites(backend);
});

test("the blocking sync of the copy has little to write, also on a slow disk", async () => {
  write(6 * mib);
  const { writeSync, fdatasyncSync } = fs;
  let [writtenBytes, syncedBytes] = [0, 0];
  const blockingBytes: number[] = [];
  vi.spyOn(fs, "writeSync").mockImplementation((...args) => {
    const bytes = writeSync(...args);
    writtenBytes += bytes;
    return bytes;
  });
  vi.spyOn(fs, "fdatasync").mockImplementation(async (_handle, done) => {
    const bytes = writtenBytes;
    for (let turn = 0; turn < 100; turn++) await nextTurn();
    syncedBytes = bytes;
    done(null);
  });
  vi.spyOn(fs, "fdatasyncSync").mockImplementation((handle) => {
    blockingBytes.push(writtenBytes - syncedBytes);
    fdatasyncSync(handle);
  });
  syncBuiltinESMExports();
  await defragment(backend);
  expect(blockingBytes).toHaveLength(1);
  expect(blockingBytes[0]).toBeLessThan(1.1 * mib);
});

test("a failed sync of the copy leaves the backend unchanged", async () => {
  write(2 * mib);
  const before = await hashOfBackend(backend);
  vi.spyOn(fs, "fdatasync").mockImplementation((_handle, done) => done(new Error("EIO")));
  syncBuiltinESMExports();
  await expect(defragment(backend)).rejects.toThrow(/could not be written to .*db-2\.part: EIO/);
  expect(readdirSync(directory)).toEqual(["db-1"]);
  expect(await hashOfBackend(backend)).toBe(before);
});

/** Delays removals on threads until the result is called. */
function holdRemovals(): () => void {
  const { rm } = fsPromises;
  let release = (): void => {};
  const released = new Promise<void>((resolve) => {
    release = resolve;
  });
  vi.spyOn(fsPromises, "rm").mockImplementation((...args) => released.then(() => rm(...args)));
  syncBuiltinESMExports();
  return release;
}

test("the old file is removed on a thread, and the defragmentation ends when its space is free", async () => {
  write(5 * mib);
  const release = holdRemovals();
  const ended = vi.fn();
  const defragmenting = defragment(backend).then(ended);
  await waitUntil(async () => readdirSync(directory).includes("db-2"), "the backend is replaced");
  write(valueBytes);
  expect(readdirSync(directory)).toHaveLength(2);
  expectRecovery();
  expect(ended).not.toHaveBeenCalled();
  release();
  await defragmenting;
  expect(readdirSync(directory)).toEqual(["db-2"]);
});

test("an aborted snapshot and a replaced backend are removed on a thread, while the next snapshot arrives", async () => {
  write(5 * mib);
  const release = holdRemovals();
  backend.beginInstall().put("key", keyOf(0), new Uint8Array(5 * mib));
  const install = backend.beginInstall();
  install.put("key", keyOf(0), keyOf(7));
  install.finish();
  expect(readdirSync(directory)).toHaveLength(3);
  release();
  await waitUntil(async () => readdirSync(directory).length === 1, "the old files are removed");
  expect(readdirSync(directory)).toEqual(["db-2"]);
  expect(backend.get("key", keyOf(0))).toEqual(keyOf(7));
});

test("a failed removal is reported, and the next start repeats it", async () => {
  write(5 * mib);
  vi.spyOn(fsPromises, "rm").mockRejectedValue(new Error("EIO"));
  const writes = vi.spyOn(fs, "writeSync");
  syncBuiltinESMExports();
  await defragment(backend);
  const errors = writes.mock.calls.filter(([handle]) => handle === 2).map(([, text]) => String(text));
  expect(errors).toEqual(["cannot remove an old backend: EIO; the next start tries again\n"]);
  expect(readdirSync(directory)).toHaveLength(2);
  expectRecovery();
});
