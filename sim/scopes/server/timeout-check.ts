/*
 * Checks that each call ends while its member is cut off. The faults of the steps are short, and their end also ends a
 * call whose timeout is broken, so only an outage that outlasts the calls shows it.
 */
import { awaitAgreement, awaitOpenCalls, type EndedRun, runningOf } from "./ended-run.ts";
import { memberNames } from "./plan.ts";

export function checkCallsTimeOut(run: EndedRun): void {
  const { cluster, clients, setup, seed } = run;
  const hosts = runningOf(run);
  const leader = hosts.find(({ member }) => member?.raft.role === "leader");
  const host = (seed % 2 === 0 ? leader : undefined) ?? hosts[seed % hosts.length];
  const member = memberNames[host?.slot ?? 0];
  if (host === undefined || member === undefined) return;
  const byKind = new Map(clients.calls.map((call) => [call.sent.op, call]));
  cluster.makeFault({ fault: "isolate", target: member });
  for (const { sender, sent } of byKind.values()) clients.call(host, { ...sender, member }, sent);
  // These two wait for another member even in a cluster that works.
  clients.call(host, { member, user: "root" }, { op: "moveLeader", id: ((host.slot + 1) % setup.members) + 1 });
  clients.call(host, { member, user: "root", token: "future" }, { op: "look", at: "status" });
  awaitOpenCalls(run, "while its member is cut off");
  cluster.makeFault({ fault: "healNetwork" });
  awaitAgreement(run);
}
