/*
 * What the checks at the end of a run share. A member may lose or refuse any single call, so a call counts as never
 * answered only after many attempts without a fault.
 */
import type { MemberHost } from "../cluster/machine/member-host.ts";
import type { Clients, SentCall } from "./clients.ts";
import type { ServerCluster } from "./cluster.ts";
import type { FollowedLog } from "./followed-log.ts";
import { memberNames, type ServerSetup } from "./plan.ts";
import type { Sent } from "./requests.ts";
import { fail } from "./rules/failure.ts";
import { serverOperationText } from "./story.ts";

export interface EndedRun {
  readonly cluster: ServerCluster;
  readonly clients: Clients;
  readonly log: FollowedLog;
  readonly setup: ServerSetup;
  readonly seed: number;
}

export const attemptsMax = 12;
/** Enough for many elections. */
export const recoveryMs = 30_000;

export const lastPut = { op: "put", key: "last", value: "v" } as const;

/** Whether periodic work with that interval is switched on, and happens several times within {@link recoveryMs}. */
export const isShortInterval = (ms: number): boolean => ms > 0 && ms <= recoveryMs / 10;

export const runningOf = ({ cluster }: EndedRun): readonly MemberHost[] => cluster.hosts.filter(({ isUp }) => isUp);

/** Waits until all running members follow a leader and have applied its log, and their watches have all events. */
export function awaitAgreement({ cluster, clients, log }: EndedRun): void {
  const isBehind = ({ member }: MemberHost): boolean =>
    member !== undefined &&
    (member.raft.leaderId === undefined || member.appliedIndex < Math.max(log.lastIndex, member.raft.lastIndex));
  if (cluster.runUntil(() => !cluster.hosts.some(isBehind) && clients.watchesBehind.length === 0, recoveryMs)) return;
  const [behind, watch] = [cluster.hosts.find(isBehind), clients.watchesBehind[0]];
  const late = `${recoveryMs} ms after the last fault`;
  if (behind !== undefined) fail(behind.name, "never-answered", `it lacks a leader or committed entries ${late}`);
  fail(watch?.host.name ?? "", "wrong-event", `a watch still lacks events ${late}`);
}

/** A member must end each call, at least with a timeout. @param when ends the text of a violation */
export function awaitOpenCalls({ cluster, clients }: EndedRun, when: string): void {
  cluster.runUntil(() => clients.owedCall === undefined, recoveryMs);
  const call = clients.owedCall;
  if (call !== undefined) {
    const text = `${serverOperationText(call.sent)}: no reply within ${recoveryMs} ms ${when}`;
    fail(call.exchange.host.name, "never-answered", text);
  }
  clients.abandon();
}

/** Repeats a call until it has an answer, or a refusal that is not transient. */
export function decide(run: EndedRun, { sender, sent }: Pick<SentCall, "sender" | "sent">): void {
  const host = runningOf(run).find(({ name }) => name === sender.member);
  if (host !== undefined)
    repeat(
      run,
      () => ({ host, sender, sent }),
      ({ isDecided }) => isDecided,
    );
}

/** Makes a call as root at a voter, until `isDone` accepts its outcome. By default it must succeed. */
export function accomplish(run: EndedRun, nextCall: () => Sent, isDone = (call: SentCall) => call.isAccepted): void {
  const next = (): Attempt => {
    const sent = nextCall();
    const host = runningOf(run).find(({ servesClients }) => servesClients);
    if (host === undefined) fail("the cluster", "never-answered", "none of its running members is a voter");
    return { host, sender: { member: memberNames[host.slot] ?? "n1", user: "root" }, sent };
  };
  repeat(run, next, isDone);
}

interface Attempt extends Pick<SentCall, "sender" | "sent"> {
  readonly host: MemberHost;
}

function repeat({ cluster, clients }: EndedRun, next: () => Attempt, isDone: (call: SentCall) => boolean): void {
  for (let attempt = 1; ; attempt++) {
    const { host, sender, sent } = next();
    const { requestTimeoutMs } = host.config;
    const isWaiting = clients.call(host, sender, sent);
    cluster.runUntil(() => !isWaiting(), attempt * requestTimeoutMs);
    const call = clients.calls.at(-1);
    if (call !== undefined && isDone(call)) return;
    clients.abandon();
    cluster.wait(requestTimeoutMs / 3);
    if (attempt < attemptsMax) continue;
    const text = `${serverOperationText(sent)}: none of ${attemptsMax} attempts gets a decision in a cluster that works`;
    fail(host.name, "never-answered", text);
  }
}
