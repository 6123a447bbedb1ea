/*
 * Ends a run with a request for each kind of membership change, including those that the steps must avoid because they
 * could cost the quorum. ../cluster/rules/operator-requests.ts decides at once whether the member must accept or refuse
 * each of them. No time passes afterwards, so no change is committed.
 */
import { reliableAfterMs } from "../cluster/rules/operator-requests.ts";
import { type EndedRun, runningOf } from "./ended-run.ts";
import { memberNames } from "./plan.ts";
import type { Sent } from "./requests.ts";

type Changes = Extract<Sent, { op: "changeMembers" }>["changes"];

/** No step uses this id. */
const newId = 400;
/** The others notice within this time that a process has ended. */
const noticeMs = 20;

export function checkRiskyChanges(run: EndedRun): void {
  const { cluster, clients, log, setup, seed } = run;
  const hosts = runningOf(run);
  // The other checks and the pairs of features depend on lower digits of the seed.
  const choice = Math.floor(seed / 6);
  const host = hosts[choice % hosts.length];
  if (host === undefined || !host.config.strictReconfig) return;
  // Most runs have been calm for nearly that long.
  const lackingMs = cluster.calmSinceMs + reliableAfterMs + 1 - cluster.nowMs;
  if (lackingMs > 0 && lackingMs < reliableAfterMs / 2) cluster.wait(lackingMs);
  const other = hosts.find((each) => each !== host);
  if (other !== undefined && seed % 5 < 2) {
    cluster.makeFault({ fault: "kill", target: other.name, powerLoss: false });
    // A member whose data the corruption check has changed may refuse to start.
    if (seed % 5 === 0 && log.allowedAlarm !== "corrupt") cluster.makeFault({ fault: "restart", target: other.name });
    cluster.wait(noticeMs);
  }
  const { members } = log.lastState.cluster;
  const removals = members.map(({ id }) => ({ change: "remove", id }) as const);
  const id = members[seed % members.length]?.id ?? setup.members;
  const requests: readonly Changes[] = [
    [{ change: "add", id: newId }],
    [{ change: "addLearner", id: newId }],
    ...removals.map((removal) => [removal]),
    [{ change: "demote", id }],
    [
      { change: "add", id: newId },
      { change: "remove", id },
    ],
  ];
  const sender = { member: memberNames[host.slot] ?? "n1", user: "root" };
  for (const changes of requests) clients.call(host, sender, { op: "changeMembers", changes });
  cluster.throwIfBroken();
}
