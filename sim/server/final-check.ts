/*
 * Ends the faults. Every member must then decide the calls that it had left open, and show all replicated state.
 *
 * A member may lose or refuse any single call, so a call counts as never answered only after many attempts without a
 * fault. This finds a limit that is used up for good, for example by calls whose clients gave up.
 */
import { statusTopics } from "../../scenarios/history/history.ts";
import { allKeys } from "../../scenarios/model/kv.ts";
import type { MemberHost } from "../cluster/machine/member-host.ts";
import type { Clients, SentCall } from "./clients.ts";
import type { ServerCluster } from "./cluster.ts";
import type { FollowedLog } from "./followed-log.ts";
import { memberNames, type ServerSetup } from "./plan.ts";
import type { Sent } from "./requests.ts";
import { fail } from "./rules/failure.ts";
import { serverOperationText } from "./story.ts";

interface EndedRun {
  readonly cluster: ServerCluster;
  readonly clients: Clients;
  readonly log: FollowedLog;
  readonly setup: ServerSetup;
  readonly seed: number;
}

const attemptsMax = 12;
/** Enough for many elections. */
const recoveryMs = 30_000;

export function runFinalCheck(run: EndedRun): void {
  const { cluster, clients, setup } = run;
  // A leadership transfer may always time out.
  const undecided = clients.calls.filter(({ isDecided, sent }) => !isDecided && sent.op !== "moveLeader");
  clients.abandon();
  cluster.makeFault({ fault: "healNetwork" });
  for (const { name } of cluster.hosts) cluster.makeFault({ fault: "slowDisk", target: name, byMs: 0 });
  const survivor = setup.finalCheck === "forceNewCluster" ? survivorOf(run) : undefined;
  if (survivor !== undefined) continueAlone(run, survivor);
  else {
    if (setup.finalCheck === "restartAll") cluster.makeFault({ fault: "killAll", powerLoss: true });
    cluster.makeFault({ fault: "restart", target: "all" });
  }
  awaitAgreement(run);
  const byKind = new Map(undecided.map((call) => [`${call.sender.member} ${call.sent.op}`, call]));
  for (const call of byKind.values()) decide(run, call);
  for (const [slot, member] of memberNames.entries()) {
    const reads = slot === run.seed % setup.members || survivor !== undefined ? allReads : someReads;
    for (const sent of reads) decide(run, { sender: { member, user: "root" }, sent });
  }
  awaitAgreement(run);
  const members = cluster.hosts.map(({ member }) => member);
  cluster.invariants.sweep(members, { whole: true });
  cluster.throwIfBroken();
}

const someReads: readonly Sent[] = [
  { op: "put", key: "last", value: "v" },
  { op: "range", ...allKeys },
];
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

/** Waits until all running members follow a leader and have applied its log, and their watches have all events. */
function awaitAgreement({ cluster, clients, log }: EndedRun): void {
  const isBehind = ({ member }: MemberHost): boolean =>
    member !== undefined &&
    (member.raft.leaderId === undefined || member.appliedIndex < Math.max(log.lastIndex, member.raft.lastIndex));
  if (cluster.runUntil(() => !cluster.hosts.some(isBehind) && clients.watchesBehind.length === 0, recoveryMs)) return;
  const [behind, watch] = [cluster.hosts.find(isBehind), clients.watchesBehind[0]];
  const late = `${recoveryMs} ms after the last fault`;
  if (behind !== undefined) fail(behind.name, "never-answered", `it lacks a leader or committed entries ${late}`);
  fail(watch?.host.name ?? "", "wrong-event", `a watch still lacks events ${late}`);
}

function decide({ cluster, clients }: EndedRun, { sender, sent }: Pick<SentCall, "sender" | "sent">): void {
  const host = cluster.hosts.find(({ name, isUp }) => name === sender.member && isUp);
  if (host === undefined) return;
  const { requestTimeoutMs } = host.config;
  for (let attempt = 0; attempt < attemptsMax; attempt++) {
    const isWaiting = clients.call(host, sender, sent);
    cluster.runUntil(() => !isWaiting(), (attempt + 1) * requestTimeoutMs);
    if (clients.calls.at(-1)?.isDecided === true) return;
    clients.abandon();
    cluster.wait(requestTimeoutMs / 3);
  }
  const text = `${serverOperationText(sent)}: none of ${attemptsMax} attempts gets a decision in a cluster that works`;
  fail(host.name, "never-answered", text);
}
