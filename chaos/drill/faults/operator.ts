/*
 * The faults of a drill that need etcd's API. The operator session decides what a membership change requests
 * (scenarios/session/operator.ts). This file carries that out, and starts the processes of new members. A removed
 * member's process ends by itself, or keeps running and is never started again.
 */

import { setTimeout as pause } from "node:timers/promises";
import { type FaultResult, skipped } from "../../../scenarios/drive/fault-effect.ts";
import type { Operator } from "../../../scenarios/drive/machines.ts";
import { defragmentResultOf } from "../../../scenarios/server/etcd/operator-results.ts";
import {
  joiningOf,
  type MemberChange,
  namesOf,
  type OperatorOutput,
  OperatorSession,
  objectionTo,
} from "../../../scenarios/session/operator.ts";
import { workOf } from "../load/promises.ts";
import { driveOperator } from "../members/operator-driver.ts";
import type { FaultContext } from "./fault-context.ts";
import { changeRelease, enableDowngrade } from "./releases.ts";

type Finished = Pick<Extract<OperatorOutput, { type: "finished" }>, "detail" | "problem">;

const listedWithinMs = 20_000;
const leftWithinMs = 3_000;
const answerMs = 3_000;
const majorityAnswersMs = 1_000;

export function operatorOf(context: FaultContext): Operator {
  const { cluster } = context;
  return {
    delaysFaults: true,
    change: (change) => workOf(() => changeMembers(change, context)),
    disarm: () => cluster.disarm(),
    defragment: (name) => workOf(() => defragment(name, context)),
    enableDowngrade: (name, version) => workOf(() => enableDowngrade(name, version, cluster)),
    changeRelease: (name, version) => workOf(() => changeRelease(name, version, context)),
  };
}

async function defragment(name: string, { cluster, notice }: FaultContext): Promise<FaultResult> {
  const client = cluster.clients[cluster.names.indexOf(name)];
  const call = client?.callBytes("/etcdserverpb.Maintenance/Defragment", new Uint8Array(), { timeoutMs: answerMs });
  notice("defragmentStarted", name);
  const answer = await call?.result;
  if (answer?.type === "bytes") notice("defragmentFinished", name);
  return defragmentResultOf(name, answer);
}

async function changeMembers(change: MemberChange, context: FaultContext): Promise<FaultResult> {
  const { processes } = context;
  const objection = objectionTo(change, (name) => processes.membershipOf(name));
  if (objection !== undefined) return skipped(`${objection.member} ${objection.text}`, [objection.member]);
  const { detail, problem } = await carryOut(change, context);
  return problem ? skipped(detail, namesOf(change)) : { members: namesOf(change), detail };
}

/**
 * Replaces those of the started members that refuse their empty disks, and returns a remark on each. Only a healing
 * waits for a majority, because the next fault of the plan would be late.
 */
export async function replaceWiped(
  started: readonly string[],
  context: FaultContext,
  { isHealing }: { readonly isHealing: boolean },
): Promise<readonly string[]> {
  const { processes } = context;
  const refused: string[] = [];
  for (const name of started.filter((each) => processes.isWiped(each))) {
    if (await processes.servesAfterWipe(name)) continue;
    if (!isHealing && !(await hasMajority(context))) {
      refused.push(`${name} refused to start on an empty disk; without a majority it cannot be replaced yet`);
      continue;
    }
    const replaced = await replaceMember(name, context);
    const came = replaced.problem ? `could not be replaced (${replaced.detail})` : "was removed and added again";
    refused.push(`${name} refused to start on an empty disk and ${came}`);
  }
  return refused;
}

/**
 * Removes a member that lost its disk, adds it again under the same address and starts its process, as the etcd operations
 * guide describes. After a failure it can be called again: a removal that succeeded is not repeated.
 */
async function replaceMember(name: string, context: FaultContext): Promise<Finished> {
  const none = { add: [], addLearners: [], remove: [], promote: [], demote: [], transferTo: [] };
  const removed = await request({ ...none, fault: "removeMember", remove: [name] }, context);
  if (removed.problem) return removed;
  return carryOut({ ...none, fault: "addMember", add: [name] }, context);
}

/** Whether members could be changed now, because some member reaches a majority. */
async function hasMajority({ cluster, processes }: FaultContext): Promise<boolean> {
  // A read of a key, because members up to etcd 3.4 answer the member list from their local state.
  const answers = cluster.names.map(
    (name, member) => canAnswer(name, processes) && cluster.serves(member, majorityAnswersMs),
  );
  return (await Promise.all(answers)).includes(true);
}

/** Makes the change and applies it to the processes. */
async function carryOut(change: MemberChange, context: FaultContext): Promise<Finished> {
  const { processes } = context;
  // A removed member ends as soon as it learns of its removal, which can be before the operator knows the outcome.
  for (const name of change.remove) processes.expectEnd(name, true);
  const finished = await request(change, context);
  if (finished.problem) {
    for (const name of change.remove) processes.expectEnd(name, false);
    return finished;
  }
  for (const name of change.remove) processes.leave(name);
  for (const name of change.promote) processes.promote(name);
  for (const name of change.demote) processes.demote(name);
  const joining = joiningOf(change);
  if (joining.length === 0) return finished;
  const among = await listedMembers(change, context);
  for (const name of joining) await processes.join(name, { among, asLearner: change.addLearners.includes(name) });
  return finished;
}

/** Requests the change until it took effect or the operator gives up. */
async function request(change: MemberChange, { cluster, processes }: FaultContext): Promise<Finished> {
  const session = new OperatorSession({
    change,
    members: processes.names.map((name) => ({ name, peerUrl: processes.peerUrlOf(name) })),
    canAnswer: (member) => canAnswer(processes.names[member] ?? "", processes),
    formerIds: processes.formerIds,
  });
  let finished: Finished | undefined;
  await driveOperator(session, {
    clients: cluster.clients,
    signal: cluster.closing,
    handle: (output) => {
      if (output.type !== "finished") return;
      finished = output;
      for (const memberId of output.removedIds) processes.formerIds.add(memberId);
    },
    isOver: () => finished !== undefined,
  });
  return finished ?? { detail: "the drill was interrupted", problem: true };
}

/**
 * The members that a joining process is started with: exactly those that the cluster lists, or the process refuses to
 * start. Removed members stay listed until the joint configuration is left. That is soon, unless the change needs a new
 * member for its majority, so the wait for it is short.
 */
async function listedMembers(change: MemberChange, { cluster, processes }: FaultContext): Promise<readonly string[]> {
  const urlsOf = (names: readonly string[]): string[] => names.map((name) => processes.peerUrlOf(name));
  const [joining, leaving] = [urlsOf(joiningOf(change)), urlsOf(change.remove)];
  const beganMs = performance.now();
  while (performance.now() - beganMs < listedWithinMs && !cluster.closing.aborted) {
    for (const [position, name] of cluster.names.entries()) {
      if (!canAnswer(name, processes)) continue;
      // Not linearizable, because there may be no majority until the new member runs.
      const list = await cluster.clients[position]?.ask(
        { type: "memberList", linearizable: false },
        { timeoutMs: answerMs },
      );
      const urls = list?.members.flatMap((record) => record.peerUrls) ?? [];
      // A member that lags behind does not list the new members yet.
      if (!joining.every((url) => urls.includes(url))) continue;
      if (leaving.some((url) => urls.includes(url)) && performance.now() - beganMs < leftWithinMs) continue;
      return processes.names.filter((other) => urls.includes(processes.peerUrlOf(other)));
    }
    await pause(50);
  }
  throw new Error(`no member lists ${joiningOf(change).join(", ")}, although the cluster accepted the change`);
}

const canAnswer = (name: string, processes: FaultContext["processes"]): boolean =>
  processes.membershipOf(name) === "now" && processes.stateOf(name) === "running";
