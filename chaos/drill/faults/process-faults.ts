/*
 * Faults of whole processes: kills, power losses, shutdowns, pauses, and their repairs. A kill or a pause counts only if
 * the member stops answering. A program that starts its server elsewhere, for example in a container, ignores both.
 */
import { setTimeout as pause } from "node:timers/promises";
import { type FaultResult, skipped } from "../../../scenarios/drive/fault-effect.ts";
import type { FaultOf } from "../../../scenarios/plan/faults.ts";
import { type FaultContext, type FaultTable, onMember, roleNote, withMembers } from "./fault-targets.ts";
import { hasMajority, replaceMember } from "./operator.ts";
import { shutDown } from "./shutdowns.ts";

const stop = onMember<FaultOf<"terminate" | "shutDown">>(async (name, fault, context) =>
  context.processes.stateOf(name) === "down"
    ? skipped("it is down already", [name])
    : ifSilent(await shutDown(name, withTimeForPeers(fault, context), context.processes), context),
);

/** Another fault may have cut the links of the member. */
function withTimeForPeers(fault: FaultOf<"terminate" | "shutDown">, { processes }: FaultContext): typeof fault {
  const peersMs = (processes.setup.shutdownMsPerPeer ?? 0) * (processes.names.length - 1);
  return fault.fault === "shutDown" ? { ...fault, withinMs: fault.withinMs + peersMs } : fault;
}

export const processFaults = {
  kill: onMember((name, fault, context) => kill([name], context, fault, roleNote(fault.target))),
  killAll: (fault, context) => kill(context.processes.names, context, fault),
  terminate: stop,
  shutDown: stop,
  restart: ({ target }, context) =>
    withMembers(target, context.cluster, (names) => startDown(context, names, { waitsForMajority: false })),
  pause: onMember(async (name, { target }, context) =>
    context.processes.pause(name)
      ? ifSilent({ members: [name], detail: `SIGSTOP${roleNote(target)}` }, context)
      : skipped("it is down or paused already", [name]),
  ),
  resume: ({ target }, context) => withMembers(target, context.cluster, async (names) => resumePaused(context, names)),
} satisfies Partial<FaultTable>;

async function kill(
  names: readonly string[],
  context: FaultContext,
  { powerLoss }: { readonly powerLoss: boolean },
  note = "",
): Promise<FaultResult> {
  const { processes } = context;
  // A process that has ended leaves its unsynced data behind. Only disks that the drill serves still know that data.
  const losesData = (name: string) => powerLoss && processes.hasServedDisks && processes.membershipOf(name) === "now";
  const members = names.filter((name) => processes.stateOf(name) !== "down" || losesData(name));
  if (members.length === 0) return skipped(names.length === 1 ? "it is down already" : "all are down already", names);
  if (powerLoss) {
    const losses = await processes.losePower(members);
    return ifSilent({ members, powerLoss, detail: `power lost${note}: ${losses.join("; ")}` }, context);
  }
  await Promise.all(members.map((name) => processes.kill(name)));
  return ifSilent({ members, detail: `SIGKILL${names.length === 1 ? note : " to all"}` }, context);
}

/** A running member answers within a few milliseconds. A paused one delays the next fault by this time. */
const silentForMs = 100;
/** A signal takes a moment to reach all threads, and longer on a busy machine. So early answers prove nothing. */
const answersForMs = 1_000;

/** Returns the result if its members no longer answer, and marks it as ignored otherwise. */
async function ifSilent(result: FaultResult, { cluster }: FaultContext): Promise<FaultResult> {
  const keepsAnswering = async (name: string): Promise<boolean> => {
    for (const untilMs = performance.now() + answersForMs; performance.now() < untilMs; await pause(10)) {
      const status = await cluster.status(cluster.names.indexOf(name), silentForMs);
      // An interrupt may have repaired it meanwhile.
      if (status === undefined || cluster.stateOf(name) === "running") return false;
    }
    return true;
  };
  const answering = await Promise.all(result.members.map(keepsAnswering));
  const members = result.members.filter((_, position) => answering[position]);
  if (members.length === 0) return result;
  const detail = `it still answers after ${result.detail}; the program must run its server in its own process group`;
  return { members, detail, skipped: true, wasIgnored: true };
}

/**
 * Starts those of the members that are down.
 *
 * @param waitsForMajority wait for a majority if a member must be replaced. Otherwise the next fault of the plan would
 * be late.
 */
export async function startDown(
  context: FaultContext,
  names: readonly string[],
  { waitsForMajority }: { readonly waitsForMajority: boolean },
): Promise<FaultResult> {
  const { processes } = context;
  const down = names.filter((name) => processes.stateOf(name) === "down" && processes.membershipOf(name) === "now");
  await Promise.all(down.map((name) => processes.startMember(name)));
  const refused: string[] = [];
  for (const name of down.filter((each) => processes.isWiped(each))) {
    if (await processes.servesAfterWipe(name)) continue;
    if (!waitsForMajority && !(await hasMajority(context))) {
      refused.push(`${name} refused to start on an empty disk; without a majority it cannot be replaced yet`);
      continue;
    }
    // As the etcd operations guide describes: remove the member and add it again under the same address.
    const replaced = await replaceMember(name, context);
    const came = replaced.problem ? `could not be replaced (${replaced.detail})` : "was removed and added again";
    refused.push(`${name} refused to start on an empty disk and ${came}`);
  }
  const started = down.length === 0 ? "no member was down" : `started ${down.join(", ")}`;
  return { members: down, detail: [started, ...refused].join("; ") };
}

export function resumePaused({ processes }: FaultContext, names: readonly string[]): FaultResult {
  const resumed = names.filter((name) => processes.resume(name));
  return {
    members: resumed,
    detail: resumed.length === 0 ? "no member was paused" : `SIGCONT to ${resumed.join(", ")}`,
  };
}
