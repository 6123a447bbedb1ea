/*
 * What a diagram and a replay show of the store scope: its steps as events, and the state of a member.
 */
import type { EntrySnapshot, Fact, MemberSnapshot } from "../../../scenarios/history/trace.ts";
import type { Observation } from "../recording/recorder.ts";
import { commandText, entriesShownMax, keysOf } from "../recording/snapshots.ts";
import type { StoreMember } from "./member.ts";
import type { StoreStep } from "./plan.ts";
import { storeOperationText, tell } from "./story.ts";

/** The world traces a tick and a change of the leader itself. */
export function observationOf(step: StoreStep): Observation | undefined {
  if (step.step === "tick" || step.step === "lead") return undefined;
  const { member } = step;
  if (step.step === "call") {
    const label = `${storeOperationText(step.operation)}${step.user === undefined ? "" : ` as ${step.user}`}`;
    return { kind: "request", lane: "client", to: member, label };
  }
  const { kind, text: label } = tell(step);
  if (kind === "watch") return { kind: "request", lane: "watches", to: member, label };
  return { kind: kind === "fault" ? kind : "note", lane: member, label };
}

/** All members share one log, in which every entry is committed. */
export function snapshotOf({ name, leads, machine, host, cluster }: StoreMember): MemberSnapshot {
  const { appliedIndex, appliedTerm, store } = machine;
  const entries = cluster.log.last(entriesShownMax);
  const log = entries.map(({ entry }): EntrySnapshot => {
    const { index, term } = entry;
    return { index, term, text: commandText(entry), progress: index <= appliedIndex ? "applied" : "committed" };
  });
  const durableKeys = keysOf(host.backend.copy(0)).map(([key, value]): Fact => [`key ${key}`, value]);
  return {
    name,
    role: leads ? "leader" : "follower",
    facts: [
      ["term", String(appliedTerm)],
      ["commit", String(cluster.log.lastIndex)],
      ["applied", String(appliedIndex)],
      ["revision", String(store.currentRevision)],
      ["compacted", String(store.compactRevision)],
      ["pace", host.pace],
    ],
    log,
    keys: keysOf(host.backend),
    durable: [["applied", String(host.durableIndex)], ...durableKeys],
  };
}
