/*
 * Defragmentation during writes: no data is lost, the file shrinks, and an aborted copy leaves the backend unchanged.
 * Snapshots: they contain one state of the backend and occupy no disk space.
 */
import { createHash } from "node:crypto";
import { mkdtempSync, readdirSync, readlinkSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fromBinary } from "@bufbuild/protobuf";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { defragment } from "../../../chaos/member/backend/defragment.ts";
import { hashOfBackend } from "../../../chaos/member/backend/etcd-backend.ts";
import { type LmdbBackend, openBackend } from "../../../chaos/member/backend.ts";
import { maintenanceService } from "../../../chaos/member/services/maintenance.ts";
import { clusterIdOf, memberIdOf, utf8Encode } from "../../../core/index.ts";
import { BboltFile } from "../../../core/wire/bbolt/reader.ts";
import { type SnapshotResponse, SnapshotResponseSchema } from "../../../core/wire/gen/etcdserverpb/rpc_pb.ts";

let directory: string;
let backend: LmdbBackend;
beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), "faultline-defragment-"));
  backend = openBackend(directory).backend;
});
afterEach(() => {
  backend.close();
  rmSync(directory, { recursive: true, force: true });
});

const keyOf = (number: number): Uint8Array => utf8Encode(`k${String(number).padStart(6, "0")}`);
function fill(count: number): void {
  for (let number = 0; number < count; number++) backend.put("key", keyOf(number), new Uint8Array(200).fill(number));
  backend.put("meta", utf8Encode("consistent_index"), new Uint8Array(8));
  backend.commit();
}
const keys = (): number => {
  let count = 0;
  backend.scan("key", { from: new Uint8Array(1), to: undefined }, () => ++count > 0);
  return count;
};

test("a defragmented backend holds the same in less space, also after it is opened again", async () => {
  fill(20_000);
  for (let number = 1_000; number < 20_000; number++) backend.delete("key", keyOf(number));
  backend.commit();
  const before = await hashOfBackend(backend);
  const sizeBefore = backend.size().allocatedBytes;
  await defragment(backend);
  expect(await hashOfBackend(backend)).toBe(before);
  expect(backend.size().allocatedBytes).toBeLessThan(sizeBefore / 5);
  backend.close();
  backend = openBackend(directory).backend;
  expect(await hashOfBackend(backend)).toBe(before);
  expect(readdirSync(directory)).toEqual(["db-2"]);
});

test("the new file contains all changes made during the copy, committed or not", async () => {
  fill(10_000);
  const under = defragment(backend);
  await new Promise((resolve) => setImmediate(resolve));
  backend.put("key", keyOf(5), utf8Encode("new"));
  backend.put("key", keyOf(20_000), utf8Encode("late"));
  backend.delete("key", keyOf(9_999));
  backend.commit();
  backend.delete("key", keyOf(6));
  await under;
  expect(backend.get("key", keyOf(5))).toEqual(utf8Encode("new"));
  expect(backend.get("key", keyOf(20_000))).toEqual(utf8Encode("late"));
  expect(backend.get("key", keyOf(9_999))).toBeUndefined();
  expect(backend.get("key", keyOf(6))).toBeUndefined();
  expect(keys()).toBe(9_999);
});

test("a view that was opened before continues to read the old content", async () => {
  fill(100);
  const view = backend.openView();
  await defragment(backend);
  backend.put("key", keyOf(0), utf8Encode("new"));
  backend.commit();
  expect(view.get("key", keyOf(0))).toEqual(new Uint8Array(200));
  view.close();
});

test("a received snapshot aborts the copy, and no copy can begin meanwhile", async () => {
  fill(10_000);
  const under = defragment(backend);
  await new Promise((resolve) => setImmediate(resolve));
  const install = backend.beginInstall();
  install.put("key", keyOf(1), utf8Encode("installed"));
  await expect(under).rejects.toThrow("replaced by a snapshot");
  await expect(defragment(backend)).rejects.toThrow("being replaced already");
  install.finish();
  expect(keys()).toBe(1);
  await defragment(backend);
  expect(backend.get("key", keyOf(1))).toEqual(utf8Encode("installed"));
});

test("a scan that continues after the backend was closed fails with an error", async () => {
  fill(20_000);
  const view = backend.openView();
  const reading = hashOfBackend(view);
  const copying = defragment(backend);
  await new Promise((resolve) => setImmediate(resolve));
  backend.close();
  await expect(reading).rejects.toThrow("the backend is closed");
  await expect(copying).rejects.toThrow();
  view.close();
  backend = openBackend(directory).backend;
  expect(keys()).toBe(20_000);
});

test("the hash of the backend does not depend on the position in the log", async () => {
  fill(10);
  const before = await hashOfBackend(backend);
  backend.put("meta", utf8Encode("consistent_index"), new Uint8Array(8).fill(1));
  backend.put("meta", utf8Encode("term"), new Uint8Array(8).fill(1));
  expect(await hashOfBackend(backend)).toBe(before);
  backend.put("meta", utf8Encode("finishedCompactRev"), new Uint8Array(17));
  expect(await hashOfBackend(backend)).not.toBe(before);
});

/** Files of the backend that this process has open, removed ones included. */
const openFiles = (): string[] =>
  readdirSync("/proc/self/fd").flatMap((handle) => {
    try {
      const path = readlinkSync(`/proc/self/fd/${handle}`);
      return path.startsWith(directory) ? [path] : [];
    } catch {
      // Closed since it was listed.
      return [];
    }
  });

const servicesWith = (commitNow = (): void => backend.commit()) =>
  new Map(
    maintenanceService({
      target: { unary: () => () => {}, open: () => undefined },
      member: {
        raft: { configuration: { voters: [memberIdOf(1n)], outgoing: [], learners: [], learnersNext: [] } },
        currentRevision: 1,
      } as never,
      memberId: memberIdOf(1n),
      clusterId: clusterIdOf(1n),
      backend,
      commitNow,
      metrics: { noteDefragmentation: (work) => work, noteSnapshot: (work) => work },
    }),
  );

test("after a failed commit of a defragmentation, the member commits at once, so that it stops in order", async () => {
  const commitNow = vi.fn();
  vi.spyOn(backend, "commit").mockImplementation(() => {
    throw new Error("MDB_PANIC");
  });
  const service = servicesWith(commitNow).get("/etcdserverpb.Maintenance/Defragment");
  if (service?.kind !== "unary") throw new Error("no such service");
  await new Promise((resolve) =>
    service.run(new Uint8Array(), { requireLeader: false }, { answer: resolve, fail: resolve }),
  );
  expect(commitNow).toHaveBeenCalledOnce();
});

test("a snapshot is sent without a copy on the disk, and later writes do not change it", async () => {
  fill(20_000);
  backend.put("key", keyOf(0), new Uint8Array(1_000_000).fill(7));
  const before = openFiles();
  const service = servicesWith().get("/etcdserverpb.Maintenance/Snapshot");
  if (service?.kind !== "stream") throw new Error("no such service");
  const received: SnapshotResponse[] = [];
  await new Promise<void>((resolve, reject) => {
    const stream = service.open(
      { requireLeader: false },
      {
        send(bytes, taken) {
          received.push(fromBinary(SnapshotResponseSchema, bytes));
          if (received.length === 20) {
            expect(openFiles()).toEqual(before);
            backend.put("key", keyOf(30_000), new Uint8Array(100));
            backend.put("key", keyOf(1), new Uint8Array(100));
            backend.commit();
          }
          setImmediate(taken);
        },
        end: (status) => (status === undefined ? resolve() : reject(new Error(status.text))),
      },
    );
    stream?.message(new Uint8Array());
  });
  const hash = received.pop();
  const bytes = Buffer.concat(received.map(({ blob }) => blob));
  expect(hash?.blob).toEqual(new Uint8Array(createHash("sha256").update(bytes).digest()));
  let leftBytes = bytes.length;
  for (const { blob, remainingBytes } of received) {
    leftBytes -= blob.length;
    expect(Number(remainingBytes)).toBe(leftBytes);
  }
  const file = new BboltFile({ sizeBytes: bytes.length, read: (at, length) => bytes.subarray(at, at + length) });
  const lengths: number[] = [];
  file.scan("key", (_key, value) => lengths.push(value.length) > 0);
  expect(lengths).toHaveLength(20_000);
  expect(lengths.slice(0, 2)).toEqual([1_000_000, 200]);
});
