/*
 * Carries out the steps of a plan. A step that is impossible in the current state has no effect.
 */

import { type Append, type Entry, indexOf, type MemberId, noTerm, type Raft } from "../../../../core/raft-only.ts";
import { act, faultAt } from "../../recording/recorder.ts";
import { idOfSlot, isListed, isSoleVoter, slotOfName } from "../member/configuration.ts";
import { firstWallClockMs, type Member } from "../member/member.ts";
import type { MemberChange, MemberStep, RaftStep } from "../plan/step.ts";
import type { RaftCluster } from "./cluster.ts";
import type { DiskFaults } from "./disk-faults.ts";
import { runRounds, settle } from "./rounds.ts";

export function performStep(cluster: RaftCluster, disks: DiskFaults, step: RaftStep): void {
  const { network, members } = cluster;
  switch (step.step) {
    case "deliver":
    case "drop":
    case "duplicate":
    case "redeliver": {
      const envelope = network.select(step);
      if (envelope === undefined) break;
      if (step.step === "drop") cluster.tracer?.lost(envelope.message);
      else cluster.deliver(envelope);
      break;
    }
    case "partition":
      partition(
        cluster,
        members.filter(({ name }) => step.members.includes(name)),
      );
      break;
    case "heal":
      heal(cluster);
      break;
    case "settle":
      settle(cluster);
      break;
    case "run":
      runRounds(cluster, step.ticks);
      break;
    default: {
      // All other steps affect one member.
      const member = members[slotOfName(step.member)];
      if (member !== undefined) performAtMember(cluster, disks, member, step);
    }
  }
  network.dropOldest();
}

export function cut({ network, tracer }: RaftCluster, from: Member, to: Member): void {
  tracer?.line(`the link from ${from.name} to ${to.name} is cut`, faultAt("cutOneWay", from.name));
  network.cut(from, to);
}

export function heal({ network, tracer }: RaftCluster): void {
  tracer?.line("all links work", faultAt("healNetwork"));
  network.heal();
}

/** Cuts the links between the group and all other members. */
export function partition({ members, network, tracer }: RaftCluster, group: readonly Member[]): void {
  const names = group.map(({ name }) => name);
  tracer?.line(`the links between {${names.join(", ")}} and the other members are cut`, faultAt("partition", ...names));
  for (const from of members) {
    for (const to of members) if (group.includes(from) !== group.includes(to)) network.cut(from, to);
  }
}

function performAtMember(cluster: RaftCluster, disks: DiskFaults, member: Member, step: MemberStep): void {
  switch (step.step) {
    case "tick":
      for (let count = 0; count < step.ticks; count++) cluster.tick(member);
      break;
    case "sync":
      cluster.sync(member, step.writes);
      break;
    case "write":
      cluster.write(member, step);
      break;
    case "read":
      cluster.read(member);
      break;
    case "compact":
      cluster.request(member, { type: "compact" });
      break;
    case "change":
      if (mayChange(cluster, member, step.changes)) cluster.request(member, { type: "change", changes: step.changes });
      break;
    case "batch":
      member.batchedInputs = member.process === undefined ? 0 : step.inputs;
      break;
    case "start":
      cluster.start(member);
      break;
    case "crash":
      cluster.crash(member, step.seed);
      break;
    case "crashAfter":
      member.plannedCrash = { outputs: step.outputs, seed: step.seed };
      break;
    case "pause":
      cluster.tracer?.line(...act(member.name, `misses ${step.ticks} ticks`, { kind: "fault" }));
      cluster.clocks.advance(member, step.ticks);
      break;
    case "setClockBack":
      cluster.tracer?.line(`the wall clock of ${member.name} is set back`, { kind: "fault" });
      member.wallClockMs = firstWallClockMs;
      break;
    case "copyDisk":
      disks.copy(member);
      break;
    case "restoreDisk":
    case "restoreFiles":
      disks.restore(member, step.back, step.step === "restoreFiles" ? "files" : "whole disk");
      break;
    case "wipeDisk":
      disks.wipe(member);
      break;
    case "damageLog":
      disks.damage(member, step.seed);
      break;
    case "probeCrash":
    case "probeDamage":
      disks.probe(member, step.step === "probeCrash" ? "power loss" : "flipped bit", step.seed);
      break;
    default:
      // All other steps name a second member.
      performOnLink(cluster, member, step);
  }
}

function performOnLink(cluster: RaftCluster, member: Member, step: Extract<MemberStep, { to: string }>): void {
  const to = cluster.members[slotOfName(step.to)];
  if (to === undefined || to === member) return;
  if (step.step === "cut") {
    cut(cluster, member, to);
    return;
  }
  const { raft } = member;
  if (raft === undefined) return;
  // Raft allows a leader to send any part of its log, or a snapshot, at any time. Core's leader seldom does.
  const maySend =
    raft.progressOf(to.id) !== undefined && !isSoleVoter(raft.configuration, raft.id) && member.batchedInputs === 0;
  if (step.step === "sendEntries") {
    if (!maySend) return;
    const append = appendOf(raft, to.id, step);
    cluster.tracer?.sent(member.name, append);
    cluster.send(member, append);
  } else if (step.step !== "sendSnapshot" || maySend) cluster.request(member, { type: step.step, to: to.id });
}

function appendOf(raft: Raft, to: MemberId, range: { readonly back: number; readonly entries: number }): Append {
  const prevIndex = indexOf(Math.max(raft.firstIndex - 1, raft.lastIndex - range.back));
  const entries: Entry[] = [];
  while (entries.length < range.entries) {
    const entry = raft.entryAt(indexOf(prevIndex + 1 + entries.length));
    if (entry === undefined) break;
    entries.push(entry);
  }
  const { id: from, term, commitIndex } = raft;
  return {
    type: "append",
    from,
    to,
    term,
    prevIndex,
    prevTerm: raft.termAt(prevIndex) ?? noTerm,
    entries,
    commitIndex,
    toIncarnation: 0,
    lineage: raft.lineage,
  };
}

/** While two histories exist, the cluster keeps its members. The sole voter may add and remove learners that never run. */
function mayChange({ members, history }: RaftCluster, proposer: Member, changes: readonly MemberChange[]): boolean {
  if (changes.length === 0 || changes.some(({ member }) => slotOfName(member) >= members.length)) return false;
  if (proposer.ownHistory === undefined) return members.every(({ ownHistory }) => ownHistory === undefined);
  const isHarmless = ({ change, member }: MemberChange): boolean =>
    (change === "addLearner" || change === "remove") &&
    !isListed(history.state.configuration, idOfSlot(slotOfName(member)));
  return proposer.isLeader && changes.every(isHarmless);
}
