import { expect, test } from "vitest";
import { type ConfigurationRequest, encodeCommand } from "../../../core/apply/command.ts";
import { forceNewCluster } from "../../../core/apply/force-new-cluster.ts";
import { StateMachine } from "../../../core/apply/state-machine.ts";
import { defaultMemberConfig } from "../../../core/config.ts";
import { clusterIdOf, indexOf, memberIdOf, termOf } from "../../../core/ids.ts";
import { noRegistrations } from "../../../core/raft/hard-state.ts";
import type { Entry } from "../../../core/raft/message.ts";
import type { MemberRecord } from "../../../core/request.ts";
import { createLog } from "../../../core/storage/log-store.ts";
import { noPlace, type OpenedLog } from "../../../core/storage/open-log.ts";
import { SimBackend } from "../../../sim/scopes/backend/backend.ts";

const one = memberIdOf(1n);
const record = (id: bigint, isLearner = false): MemberRecord => ({
  memberId: memberIdOf(id),
  name: `m${id}`,
  peerUrls: [`http://m${id}:2380`],
  clientUrls: [],
  isLearner,
});

/** An entry that changes the members, appended by an earlier leader. */
const changing = (index: number, request: ConfigurationRequest): Entry => ({
  index: indexOf(index),
  term: termOf(2),
  kind: "configuration",
  data: encodeCommand({ id: { origin: memberIdOf(2n), incarnation: 5, sequence: 1 }, request }),
});
const adding = (index: number, id: bigint): Entry =>
  changing(index, {
    type: "memberAdd",
    memberId: memberIdOf(id),
    peerUrls: [`http://m${id}:2380`],
    isLearner: false,
    learnersMax: 1,
  });
const noChange = { type: "memberReconfigure", add: [], remove: [], promote: [], demote: [], learnersMax: 1 } as const;

function survivor(members: readonly MemberRecord[], entries: readonly Entry[], commitIndex: number) {
  const machine = new StateMachine({
    backend: new SimBackend(),
    config: defaultMemberConfig,
    bootstrapMembers: members,
  });
  const { store, operations } = createLog({ clusterId: clusterIdOf(9n), memberId: one }, defaultMemberConfig);
  const hardState = {
    term: termOf(3),
    votedFor: memberIdOf(2n),
    commitIndex: indexOf(commitIndex),
    registrations: noRegistrations,
    isRecovering: true,
  };
  operations.push(...store.append({ hardState, entries }));
  const log: OpenedLog = {
    ok: true,
    store,
    operations,
    base: noPlace,
    entries,
    hardState,
    notes: [],
    isDamaged: false,
    doubtful: [],
  };
  const { membership } = machine;
  return {
    machine,
    alone: () => forceNewCluster({ memberId: one, membership, appliedIndex: machine.appliedIndex, log }),
  };
}

const empty = (index: number, term: number): Entry => ({
  index: indexOf(index),
  term: termOf(term),
  kind: "empty",
  data: new Uint8Array(),
});

test("a forced new cluster removes all members, including those that unapplied entries add, and keeps every entry of the log", () => {
  const { machine, alone } = survivor([record(1n), record(2n)], [empty(1, 2), adding(2, 3n), empty(3, 3)], 1);
  const log = alone();
  if (!log.ok) throw new Error(log.reason);
  expect([...log.entries].slice(0, 3).map(({ index, term }) => `${index}@${term}`)).toEqual(["1@2", "2@2", "3@3"]);
  expect(log.hardState).toMatchObject({ term: 4, votedFor: one, commitIndex: log.entries.length, isRecovering: false });
  expect(log.notes.at(-1)).toMatch(/members 2, 3 are removed; .* up to 3, of which 2 are not known to be committed/);
  for (const entry of log.entries) machine.apply(entry, 0);
  expect(machine.membership.configuration).toEqual({ voters: [one], outgoing: [], learners: [] });
  expect(machine.membership.isRemoved(memberIdOf(3n))).toBe(true);
});

test("a forced new cluster makes a remaining learner the only voter", () => {
  const { machine, alone } = survivor([record(1n, true), record(2n)], [empty(1, 2)], 1);
  const log = alone();
  if (!log.ok) throw new Error(log.reason);
  for (const entry of log.entries) machine.apply(entry, 0);
  expect(machine.membership.configuration).toEqual({ voters: [one], outgoing: [], learners: [] });
});

test("a forced new cluster makes its member the only voter although an unapplied entry demotes it", () => {
  const { machine, alone } = survivor([record(1n), record(2n)], [changing(1, { ...noChange, demote: [one] })], 0);
  const log = alone();
  if (!log.ok) throw new Error(log.reason);
  for (const entry of log.entries) machine.apply(entry, 0);
  expect(machine.membership.configuration).toEqual({ voters: [one], outgoing: [], learners: [] });
});

test.each([
  { when: "in an unapplied entry", request: { type: "memberRemove", memberId: one }, isApplied: false },
  { when: "in an unapplied joint change", request: { ...noChange, remove: [one] }, isApplied: false },
  { when: "at the end of the joint configuration", request: { ...noChange, remove: [one] }, isApplied: true },
] as const)("force-new-cluster refuses a member that is removed $when", ({ request, isApplied }) => {
  const entry = changing(1, request);
  const { machine, alone } = survivor([record(1n), record(2n)], [entry], 1);
  if (isApplied) machine.apply(entry, 0);
  expect(alone()).toMatchObject({ ok: false, reason: expect.stringContaining("log contains its removal") });
});

test("force-new-cluster ignores a removal that will be refused, because it would leave no voter", () => {
  const entries = [2n, 1n].map((id, position) =>
    changing(position + 1, { type: "memberRemove", memberId: memberIdOf(id) }),
  );
  const { machine, alone } = survivor([record(1n), record(2n)], entries, 0);
  const log = alone();
  if (!log.ok) throw new Error(log.reason);
  expect(machine.membership.records).toHaveLength(2);
  for (const entry of log.entries) machine.apply(entry, 0);
  expect(machine.membership.configuration).toEqual({ voters: [one], outgoing: [], learners: [] });
});

test("force-new-cluster ignores a removal that was applied and refused, although it would succeed now", () => {
  const entries = [changing(1, { type: "memberRemove", memberId: one }), adding(2, 2n)];
  const { machine, alone } = survivor([record(1n)], entries, 2);
  for (const entry of entries) machine.apply(entry, 0);
  expect(machine.membership.records).toHaveLength(2);
  expect(alone()).toMatchObject({ ok: true });
});

test("force-new-cluster leaves a sole member unchanged and refuses one without data or outside its cluster", () => {
  const already = survivor([record(1n)], [empty(1, 2)], 1).alone();
  expect(already).toMatchObject({
    ok: true,
    entries: [empty(1, 2)],
    notes: [expect.stringContaining("already the only one")],
  });
  expect(survivor([record(1n), record(2n)], [], 0).alone()).toMatchObject({
    ok: false,
    reason: expect.stringContaining("this member has no data"),
  });
  expect(survivor([record(2n)], [empty(1, 2)], 1).alone()).toMatchObject({
    ok: false,
    reason: expect.stringContaining("does not contain its addition"),
  });
});
