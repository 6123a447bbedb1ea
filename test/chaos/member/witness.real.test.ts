/*
 * What a start concludes from the witness of its data directory.
 */
import { randomUUID } from "node:crypto";
import { expect, onTestFinished, test } from "vitest";
import { removeWitness, Witness } from "../../../chaos/member/bootstrap/witness.ts";
import { silentLog } from "../../../chaos/member/log/log.ts";
import { clusterIdOf, memberIdOf } from "../../../core/index.ts";

const ids = { memberId: memberIdOf(1n), clusterId: clusterIdOf(1n) };

function started() {
  const directoryId = randomUUID();
  const identity = { ...ids, name: "n1", clusterToken: "", members: [], contacts: [], incarnation: 7, directoryId };
  const witness = new Witness(undefined, silentLog);
  const record = witness.begin(identity, { segment: "b.wal", offset: 0 });
  onTestFinished(() => {
    record?.close();
    removeWitness(directoryId);
  });
  return { identity, witness, record };
}

test("a disk that is behind the last sync or the last start was rolled back", () => {
  const { identity, witness, record } = started();
  const end = { segment: "b.wal", offset: 90 };
  record?.note(end);
  expect(witness.rollbackOf(identity, end)).toBeUndefined();
  expect(witness.rollbackOf(identity, { ...end, offset: 89 })).toContain("byte 90 of b.wal");
  expect(witness.rollbackOf(identity, { segment: "a.wal", offset: 200 })).toContain("byte 90 of b.wal");
  expect(witness.rollbackOf({ ...identity, incarnation: 6 }, end)).toContain("a later start");
});

test("a start that has only removed an empty segment shows no rollback", () => {
  const { identity, witness } = started();
  expect(witness.rollbackOf(identity, { segment: "a.wal", offset: 200 })).toBeUndefined();
});

test("another directory of the same member has a witness of its own", () => {
  const { identity, witness } = started();
  const other = { ...identity, incarnation: 1, directoryId: randomUUID() };
  expect(witness.rollbackOf(other, { segment: "", offset: 0 })).toBeUndefined();
});
