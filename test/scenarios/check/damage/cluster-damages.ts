/*
 * Damages of what members report about themselves, and of their decisions about users.
 */
import type { AutoCompactionEvent } from "../../../../scenarios/history/history.ts";
import type { Op } from "../../../../scenarios/history/operations.ts";
import { hasWritten } from "./key-damages.ts";
import { type Damage, damage, type Edit, ofCall, type Subject } from "./subject.ts";

export const replicas: readonly Damage[] = [
  damage("one member has another hash", (subject) =>
    subject.all("replica").map(([position, event]) => [[position, { ...event, hash: event.hash + 1 }]]),
  ),
  damage("one member ends at an earlier revision", (subject) =>
    subject.all("replica").map(([position, event]) => [[position, { ...event, revision: event.revision - 1 }]]),
  ),
];

const denied = "etcdserver: permission denied";

/** A put without a lease, while no change of rights is under way. The answer of a correct member is then the only one. */
const isDecided = (put: Op, { ops }: Subject): boolean =>
  put.step.kind === "put" &&
  put.step.lease === "0" &&
  put.user !== "root" &&
  ops.every((op) => op.step.source.op !== "auth" || op.ret < put.call || op.call > put.ret);

export const rights: readonly Damage[] = [
  ofCall(
    "a put without the right is accepted",
    (op, subject) => op.error === denied && isDecided(op, subject) && [subject.answer(op, { op: "put" }, 2)],
  ),
  ofCall(
    "a put with the right is denied",
    (op, subject) => op.outcome === "ok" && isDecided(op, subject) && [subject.refuse(op, denied)],
  ),
  ofCall("a token outlives its password", (op, subject) => {
    const change = subject.ops.findLast(({ step: { source }, outcome, ret }) => {
      const isOwn = source.op === "auth" && source.change === "changePassword" && source.user === op.user;
      return isOwn && outcome === "ok" && ret < op.call;
    });
    const login = subject.ops.find(({ step: { source }, outcome, ret }) => {
      return source.op === "login" && source.user === op.user && outcome === "ok" && ret < (change?.call ?? 0);
    });
    const call = subject.events[op.call];
    const isChecked = op.outcome === "ok" && op.role === "ordered" && ["put", "range"].includes(op.step.kind);
    return isChecked && login && call?.type === "call" && [[op.call, { ...call, login: login.id }]];
  }),
];

const ofCompaction = (
  name: string,
  revisionOf: (event: AutoCompactionEvent, writes: readonly Op[]) => number | undefined,
) =>
  damage(name, (subject) =>
    subject.all("autoCompaction").flatMap(([position, event]) => {
      const revision = revisionOf(event, subject.ops.filter(hasWritten));
      return revision === undefined ? [] : [[[position, { ...event, revision }] as const]];
    }),
  );

export const retention: readonly Damage[] = [
  ofCompaction("a compaction keeps too few revisions", ({ retention, atMs }, writes) => {
    const next = writes.find(({ callMs }) => callMs > atMs);
    return retention.mode === "revision" && next ? next.revision - retention.revisions : undefined;
  }),
  ofCompaction("a compaction keeps too short a period", ({ retention, atMs }, writes) =>
    retention.mode === "periodic"
      ? writes.find(({ callMs }) => callMs > atMs - retention.periodMs)?.revision
      : undefined,
  ),
];

const corruptAlarms = (subject: Subject) =>
  subject.all("alarms").filter(([, { alarms }]) => alarms.some(({ alarm }) => alarm === "corrupt"));

export const corruption: readonly Damage[] = [
  damage("changed data raises no alarm", (subject) =>
    [corruptAlarms(subject).map(([position]): Edit => [position])].filter((edits) => edits.length > 0),
  ),
  damage("the alarm also names a healthy member", (subject) =>
    corruptAlarms(subject).map(([position, event]) => {
      const member = event.alarms.some((alarm) => alarm.member === "n1") ? "n2" : "n1";
      return [[position, { ...event, alarms: [...event.alarms, { member, alarm: "corrupt" }] }]];
    }),
  ),
  ofCall("a put is accepted after the alarm", (op, subject) => {
    const isLater = corruptAlarms(subject).some(([position]) => position < op.call);
    return isLater && op.step.kind === "put" && op.outcome === "failed" && [subject.answer(op, { op: "put" }, 2)];
  }),
];
