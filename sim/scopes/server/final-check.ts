/*
 * Ends the faults. Every member must then decide the calls that it had left open, and show all replicated state.
 *
 * This finds a limit that is used up for good, for example by calls whose clients gave up.
 */

import { allKeys } from "../../../scenarios/history/etcd-model/kv.ts";
import { statusTopics } from "../../../scenarios/history/history.ts";
import type { MemberHost } from "../cluster/machine/member-host.ts";
import { awaitAgreement, awaitOpenCalls, decide, type EndedRun, lastPut } from "./ended-run.ts";
import { memberNames } from "./plan.ts";
import type { Sent } from "./requests.ts";
import { fail } from "./rules/failure.ts";

export function runFinalCheck(run: EndedRun): void {
  const { cluster, clients, setup } = run;
  // A leadership transfer may always time out.
  const undecided = clients.calls.filter(({ isDecided, sent }) => !isDecided && sent.op !== "moveLeader");
  if (setup.finalCheck !== "awaitCalls") clients.abandon();
  cluster.makeFault({ fault: "healNetwork" });
  for (const { name } of cluster.hosts) cluster.makeFault({ fault: "slowDisk", target: name, byMs: 0 });
  const survivor = setup.finalCheck === "forceNewCluster" ? survivorOf(run) : undefined;
  if (survivor !== undefined) continueAlone(run, survivor);
  else {
    if (setup.finalCheck === "restartAll") cluster.makeFault({ fault: "killAll", powerLoss: true });
    cluster.makeFault({ fault: "restart", target: "all" });
  }
  awaitAgreement(run);
  if (setup.finalCheck === "awaitCalls") awaitOpenCalls(run, "after the last fault");
  const byKind = new Map(undecided.map((call) => [`${call.sender.member} ${call.sent.op}`, call]));
  // A voter that never starts would cost the sole survivor its majority.
  for (const call of byKind.values()) if (survivor === undefined || !addsVoter(call.sent)) decide(run, call);
  for (const [slot, member] of memberNames.entries()) {
    const reads = slot === run.seed % setup.members || survivor !== undefined ? allReads : someReads;
    for (const sent of reads) decide(run, { sender: { member, user: "root" }, sent });
  }
  awaitAgreement(run);
  const members = cluster.hosts.map(({ member }) => member);
  cluster.invariants.sweep(members, { whole: true });
  cluster.throwIfBroken();
}

const addsVoter = (sent: Sent): boolean =>
  sent.op === "changeMembers" && sent.changes.some(({ change }) => change === "add");

const someReads: readonly Sent[] = [lastPut, { op: "range", ...allKeys }];
const allReads: readonly Sent[] = [...someReads, ...statusTopics.map((at): Sent => ({ op: "look", at }))];

/** A member whose disk has all committed entries. Any other one would lose writes, as the operator knows. */
function survivorOf({ cluster, log, seed }: EndedRun): MemberHost | undefined {
  const complete = cluster.hosts.filter(({ member }) => {
    if (member === undefined || member.counts.isInstalling) return false;
    return member.raft.commitIndex >= log.lastIndex && member.raft.stableIndex >= log.lastIndex;
  });
  return complete[seed % Math.max(1, complete.length)];
}

function continueAlone(run: EndedRun, survivor: MemberHost): void {
  const { cluster, log } = run;
  cluster.makeFault({ fault: "killAll", powerLoss: true });
  cluster.forceNewCluster(survivor);
  awaitAgreement(run);
  const listed = log.lastState.cluster.members.map(({ id, isLearner }) => `n${id}${isLearner ? " (learner)" : ""}`);
  if (listed.join() !== survivor.name)
    fail(survivor.name, "wrong-state", `after force-new-cluster, the members are ${listed.join(", ")}`);
  // The operator starts it without the flag from now on.
  survivor.kill({ powerLoss: true }, "killed");
  survivor.start();
}
