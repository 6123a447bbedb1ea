import { join } from "node:path";
import { expect, test } from "vitest";
import { checkHistory } from "../../../reports/files/history/check-history.ts";
import { readHistory } from "../../../reports/files/history/read-history.ts";
import { temporaryFolder } from "../../kit/temporary-folder.ts";

const long = "The quick brown fox jumps over the lazy dog";
/** The published FNV-1a hash of that sentence. */
const hashed = { Hash: 0x048fff90 };
/** Both round to the same JavaScript number. */
const [lease, otherLease] = ["7587869165012345601", "7587869165012345602"];

const call = (Call: number, Input: object, Output: object) => ({
  ClientId: Call,
  Input,
  Call,
  Output,
  Return: Call + 5,
});
const put = (Key: string, Value: string, LeaseID = "0") => ({
  Type: "put-operation",
  Put: { Key, Value: { Value }, LeaseID },
});
const txn = (operation: object, Conditions: object[] | null = null) => ({
  Type: "txn",
  Txn: { Conditions, OperationsOnSuccess: [operation], OperationsOnFailure: null },
});
const wrote = (Revision: number, Deleted = 0) => ({ Txn: { Results: [{ KVs: null, Deleted }] }, Revision, Error: "" });
const grant = (LeaseID: string) => ({ Type: "leaseGrant", LeaseGrant: { LeaseID } });

const writes = [
  call(10, txn(put("/a", "1")), wrote(2)),
  call(20, txn(put("/a", long), [{ Key: "/a", ExpectedRevision: 2 }]), wrote(3)),
  call(30, grant(lease), { LeaseGrant: {}, Revision: 3 }),
  call(40, grant(otherLease), { LeaseGrant: {}, Revision: 3 }),
  call(50, txn(put("/b", "2", lease)), { Error: "context deadline exceeded" }),
  call(70, { Type: "leaseRevoke", LeaseRevoke: { LeaseID: lease } }, { LeaseRevoke: {}, Revision: 5 }),
  call(80, txn(put("/a", "3"), [{ Key: "/a", ExpectedVersion: 3 }]), { Txn: { Failure: true }, Revision: 5 }),
  call(90, txn({ Type: "delete-operation", Delete: { Key: "/a" } }), wrote(6, 1)),
  call(110, { Type: "compact", Compact: { Revision: 3 } }, { Compact: {}, Revision: -1 }),
  call(
    120,
    { Type: "compact", Compact: { Revision: 2 } },
    { ClientError: "mvcc: required revision has been compacted" },
  ),
  call(130, { Type: "defragment", Defragment: {} }, { Defragment: {}, Revision: -1 }),
];
const listAt = (time: number) =>
  call(
    time,
    { Type: "range", Range: { Start: "/", End: "0", Limit: 1, Revision: 0 } },
    { Range: { KVs: [{ Key: "/a", Value: hashed, ModRevision: 3, Version: 2 }], Count: 2 }, Revision: 4 },
  );
const changes = [
  {
    Type: "put-operation",
    Key: "/a",
    Value: hashed,
    Revision: 3,
    PrevValue: { Value: { Value: "1" }, ModRevision: 2 },
  },
  { Type: "put-operation", Key: "/b", Value: { Value: "2" }, Revision: 4, IsCreate: true },
  { Type: "delete-operation", Key: "/b", Revision: 5, PrevValue: { Value: { Value: "2" }, ModRevision: 4 } },
];

function report({ listTime = 60, Events = changes, Revision = 3, indent = 0, cut = 0 } = {}): string {
  const file = (records: readonly object[]) =>
    records
      .map((record) => JSON.stringify(record, undefined, indent).replace(/("LeaseID": ?)"(\d+)"/, "$1$2"))
      .join("\n");
  const Responses = [
    { Events, Revision: 5, Time: 76 },
    { IsProgressNotify: true, Revision: 5, Time: 77 },
    { Error: "canceled", Time: 200 },
  ];
  return temporaryFolder({
    "client-1/operations.json": `${file(writes)}\n`.slice(0, -1 - cut),
    "client-2/operations.json": file([listAt(listTime)]),
    "client-3/watch.json": file([{ Request: { Key: "/", Revision, WithPrefix: true, WithPrevKV: true }, Responses }]),
    "server-n1/member/wal/0.wal": "",
  });
}
const check = async (folder: string) => checkHistory(await readHistory(folder));

test.each([0, 2])("a correct report holds, with an indentation of %i as etcd 3.6 or 3.7 writes it", async (indent) => {
  expect(await check(report({ indent }))).toMatchObject({
    format: "etcd-robustness",
    method: "witness",
    operations: 11,
    checks: [{ verdict: "holds" }, { name: "watch", verdict: "holds", judged: 3 }],
    missing: expect.arrayContaining([expect.stringContaining("times to live")]),
  });
});

test("the times of different clients are compared, so a stale read is a violation", async () => {
  expect((await check(report({ listTime: 75 }))).verdict).toBe("holds");
  expect((await check(report({ listTime: 76 }))).verdict).toBe("violated");
});

test("a watch that misses an event is named with its file; one without a start revision may begin anywhere", async () => {
  const Events = changes.slice(1);
  expect((await check(report({ Events }))).detail).toContain("client-3/watch.json:1 missed revision 3");
  expect((await check(report({ Events, Revision: 0 }))).verdict).toBe("holds");
});

test("a truncated file and the report of a single client are refused", async () => {
  await expect(readHistory(report({ cut: 9, indent: 2 }))).rejects.toThrow("client-1/operations.json is truncated");
  await expect(readHistory(join(report(), "client-2/operations.json"))).rejects.toThrow("give the whole report");
});

test("a put without IsCreate claims an update only in a report that has this field", async () => {
  const withFlags = (...flags: (boolean | undefined)[]) =>
    check(report({ Events: changes.map((change, at) => ({ ...change, IsCreate: flags[at] })) as typeof changes }));
  expect(await withFlags()).toMatchObject({
    verdict: "holds",
    missing: expect.arrayContaining([expect.stringContaining("IsCreate")]),
  });
  expect((await withFlags(false)).verdict).toBe("violated");
  expect((await withFlags(false, false)).verdict).toBe("violated");
});

test("a missing count or revision of a key is not 0, and a missing key or time is refused", async () => {
  const read = (Range: object, KVs: object[]) => call(20, { Type: "range", Range }, { Range: { KVs }, Revision: 2 });
  const checkWith = (record: object) =>
    check(
      temporaryFolder({ "client-1/operations.json": [writes[0], record].map((it) => JSON.stringify(it)).join("\n") }),
    );
  const found = (Value: string) => [{ Key: "/a", Value: { Value } }];
  expect((await checkWith(read({ Start: "/a" }, found("1")))).verdict).toBe("holds");
  expect((await checkWith(read({ Start: "/a" }, found("2")))).verdict).toBe("violated");
  await expect(checkWith(read({ Start: "/", End: "0", Limit: 1 }, found("1")))).rejects.toThrow('a field "Count"');
  await expect(checkWith(read({ Key: "/a" }, found("1")))).rejects.toThrow('a field "Start"');
  await expect(checkWith({ Request: { Key: "/a" }, Responses: [{ Revision: 2 }] })).rejects.toThrow('a field "Time"');
});
