/*
 * A short test of each feature, with one call at a time and no fault. A server may refuse a call, or accept it and
 * answer differently from etcd. In both cases drills leave the call out, because it would fail every run and hide what
 * concurrency and faults do to the other calls.
 */
import type { WatchEvent } from "../../../../core/index.ts";
import type { EtcdOperation, HistoryKeyValue, OperationAnswer } from "../../../../scenarios/history/history.ts";
import { type Feature, guardedWrite } from "./features.ts";

export class Unsupported extends Error {}

export type Answered<Of extends EtcdOperation> = Extract<OperationAnswer, { op: Of["op"] }> & {
  readonly revision: number;
};

/** A server, and a key that no other test uses. Each method throws Unsupported with the server's refusal. */
export interface Trial {
  readonly key: string;
  ask<Of extends EtcdOperation>(operation: Of): Promise<Answered<Of>>;
  /** Writes in any way that the server supports. @returns the revision */
  write(key: string, value: string | undefined): Promise<number>;
  /** Returns the first events of the key from a revision on. */
  events(watch: { readonly from: number; readonly count: number; readonly noPut?: true }): Promise<WatchEvent[]>;
  /** Whether its status names a leader. */
  namesLeader(): Promise<boolean>;
}

function expect(isAsInEtcd: boolean, otherwise: string): void {
  if (!isAsInEtcd) throw new Unsupported(otherwise);
}

const read = async ({ ask, key }: Trial): Promise<HistoryKeyValue | undefined> =>
  (await ask({ op: "range", key })).kvs[0];
const below = (key: string) => ({ op: "range", key: `${key}/`, rangeEnd: `${key}0` }) as const;

/** Writes "1" and "2". @returns the revision of the first */
async function writeTwice({ write, key }: Trial): Promise<number> {
  const first = await write(key, "1");
  await write(key, "2");
  return first;
}

/** In the order in which they run. Compaction comes last, because it removes the history of the others. */
export const featureTests: { readonly [Name in Feature]: (trial: Trial) => Promise<void> } = {
  async put(trial) {
    for (const value of ["1", "2"]) await trial.ask({ op: "put", key: trial.key, value });
    expect((await read(trial))?.value === "2", "a put does not replace a value");
  },
  async delete(trial) {
    await trial.ask({ op: "deleteRange", key: `${trial.key}/`, rangeEnd: `${trial.key}0`, prevKv: true });
  },
  async guardedWrite({ ask, key }) {
    const put = { op: "put", key, value: "1" } as const;
    const created = await ask(guardedWrite(put, 0));
    expect(created.succeeded && !(await ask(guardedWrite(put, 0))).succeeded, "it does not compare the modRevision");
    expect(
      (await ask(guardedWrite({ op: "deleteRange", key } as const, created.revision))).succeeded,
      "it deletes nothing",
    );
  },
  async guardedDeleteOfNew({ ask, write, key }) {
    const deletion = guardedWrite({ op: "deleteRange", key } as const, 0);
    const [answer] = (await ask(deletion)).responses;
    expect(answer?.op === "deleteRange" && answer.deleted === 0, "a delete if modRevision = 0 counts a missing key");
    await write(key, "1");
    expect(!(await ask(deletion)).succeeded, "a delete if modRevision = 0 deletes an existing key");
  },
  async txn({ ask, key }) {
    const success = ["a", "b"].map((name) => ({ op: "put", key: `${key}/${name}`, value: name }) as const);
    await ask({ op: "txn", compares: [{ target: "create", result: "equal", key, operand: 0 }], success, failure: [] });
    await ask({ op: "txn", compares: [], success: [{ op: "txn", compares: [], success, failure: [] }], failure: [] });
  },
  async putOptions(trial) {
    await trial.write(trial.key, "1");
    const { prevKv } = await trial.ask({ op: "put", key: trial.key, value: "", ignoreValue: true, prevKv: true });
    expect(prevKv?.value === "1" && (await read(trial))?.value === "1", "it ignores prev_kv or ignore_value");
  },
  async versions(trial) {
    await writeTwice(trial);
    const version = (await read(trial))?.version;
    expect(version === 2, `a key that was written twice has version ${version}`);
  },
  async limit({ ask, write, key }) {
    for (const name of ["a", "b"]) await write(`${key}/${name}`, name);
    const { kvs, more, count } = await ask({ ...below(key), limit: 1, keysOnly: true });
    const counted = await ask({ ...below(key), countOnly: true });
    expect(kvs.length === 1 && kvs[0]?.value === "" && more && count === 2, "it ignores limit or keys_only");
    expect(counted.count === 2 && counted.kvs.length === 0, "it ignores count_only");
  },
  async past(trial) {
    const { kvs } = await trial.ask({ op: "range", key: trial.key, revision: await writeTwice(trial) });
    expect(kvs[0]?.value === "1", "it ignores the revision of a read");
  },
  async serializable({ ask, key }) {
    await ask({ op: "range", key, serializable: true });
  },
  async sort({ ask, write, key }) {
    for (const name of ["a", "b"]) await write(`${key}/${name}`, name);
    const { kvs } = await ask({ ...below(key), sortOrder: "descend", sortTarget: "mod" });
    expect(kvs[0]?.value === "b", "it ignores the order of a read");
  },
  async leases({ ask }) {
    const lease = "4711";
    expect((await ask({ op: "leaseGrant", lease, ttlSeconds: 60 })).lease === lease, "it ignores the id of a lease");
    for (const op of ["leaseKeepAlive", "leaseTimeToLive", "leaseRevoke"] as const) await ask({ op, lease });
  },
  async watch(trial) {
    await trial.events({ from: await writeTwice(trial), count: 2 });
  },
  async watchFilters(trial) {
    const from = await trial.write(trial.key, "1");
    await trial.write(trial.key, undefined);
    const [event] = await trial.events({ from, count: 1, noPut: true });
    expect(event?.type === "delete", "it ignores the filters of a watch");
  },
  async plainEvents(trial) {
    const from = await writeTwice(trial);
    await trial.write(trial.key, undefined);
    const [, put, deletion] = await trial.events({ from, count: 3 });
    expect(put?.prevKv === undefined, "events have the previous value, although it was not requested");
    expect(deletion?.keyValue.value.length === 0 && deletion.keyValue.createRevision === 0, "a delete has a value");
  },
  async hashes({ ask }) {
    await ask({ op: "hashKv", revision: 0 });
  },
  async membership({ ask, namesLeader }) {
    expect(await namesLeader(), "its status names no leader");
    await ask({ op: "look", at: "members" });
  },
  async compact(trial) {
    const first = await writeTwice(trial);
    await trial.ask({ op: "compact", revision: first + 1 });
    const refusal = await trial.ask({ op: "range", key: trial.key, revision: first }).then(
      () => "",
      (error: Error) => error.message,
    );
    expect(refusal.includes("compacted"), "a compacted revision can still be read");
  },
};
