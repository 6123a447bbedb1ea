/*
 * Ends, pauses and starts the processes of members.
 */
import type { FaultOf } from "../../../plan/faults/faults.ts";
import type { processFaults } from "../../../plan/faults/processes.ts";
import { statusText } from "../../exit.ts";
import { crashReasonIn } from "../../logs/crash-log.ts";
import type { End } from "../../process-ends.ts";
import { isCrash } from "../../process-exit.ts";
import { ready, type Work } from "../../work.ts";
import { type FaultResult, skipped, terminateWithinMs } from "../fault-effect.ts";
import { roleNote, withMembers } from "../fault-targets.ts";
import type { Machines } from "../machines.ts";
import { lacking, type Makers, onMember, type Run, skip } from "./maker.ts";

const shutDown = onMember<FaultOf<"terminate" | "shutDown">>(function* (name, fault, run) {
  const { machines } = run;
  if (machines.stateOf(name) === "down") return skipped("it is down already", [name]);
  // Another fault may have cut the links of the member.
  const peersMs = machines.shutdownMsPerPeer * (machines.names.length - 1);
  const withinMs =
    fault.fault === "shutDown"
      ? fault.withinMs + peersMs
      : Math.max(fault.withinMs ?? terminateWithinMs, machines.stopMs ?? 0);
  run.healed.delete(name);
  const end = yield* machines.shutDown(name, withinMs, fault.fault === "shutDown" ? run.world.missed : undefined);
  // A healing does not wait for the shutdown of an interrupt.
  restartIfHealed(name, run);
  const signal = machines.stopSignalOf?.(name);
  return yield* ifSilent(shutdownResultOf(name, end, { withinMs, target: fault.target }, signal), machines);
});

export const processMakers: Makers<keyof typeof processFaults> = {
  kill: onMember((name, fault, { machines }) => kill([name], machines, fault, roleNote(fault.target))),
  killAll: (fault, { machines }) => kill(machines.names, machines, fault, " to all"),
  terminate: shutDown,
  shutDown,
  restart: ({ target }, { machines }) =>
    withMembers(target, machines, (names) => startDown(names, machines, { isHealing: false })),
  pause: onMember((name, { target }, { machines }) =>
    machines.pause(name)
      ? ifSilent({ members: [name], detail: `SIGSTOP${roleNote(target)}` }, machines)
      : skip("it is down or paused already", [name]),
  ),
  resume: ({ target }, { machines }) =>
    withMembers(target, machines, (names) =>
      ready(
        resumed(
          names.filter((name) => machines.resume(name)),
          noneOf(names, machines),
        ),
      ),
    ),
  stall: (fault, { machines }) =>
    withMembers<FaultResult | undefined>(fault.target, machines, (names) => {
      for (const name of names) machines.own.stall?.(name, fault);
      return machines.own.stall === undefined ? lacking() : ready(undefined);
    }),
  failpoint: onMember((name, fault, { machines }) => machines.own.failpoint?.(name, fault) ?? lacking()),
};

/** A process that has ended leaves its unsynced data behind, which a power loss still destroys. */
function* kill(
  names: readonly string[],
  machines: Machines,
  { powerLoss, tears }: Pick<FaultOf<"kill">, "powerLoss" | "tears">,
  note: string,
): Work<FaultResult> {
  const losesData = (name: string): boolean => powerLoss && machines.keepsUnsyncedData && machines.isMember(name);
  const members = names.filter((name) => machines.stateOf(name) !== "down" || losesData(name));
  if (members.length === 0) return skipped(names.length === 1 ? "it is down already" : "all are down already", names);
  if (!powerLoss) {
    yield* machines.kill(members);
    return yield* ifSilent({ members, detail: `SIGKILL${note}` }, machines);
  }
  const losses = yield* machines.losePower(members, tears ? "torn" : undefined);
  if (losses.length === 0) return { members, powerLoss, detail: "" };
  const detail = `power lost${note}: ${members.map((name, at) => `${name}: ${losses[at]}`).join("; ")}`;
  return yield* ifSilent({ members, powerLoss, losses, detail }, machines);
}

/** A program that starts its server elsewhere, for example in a container, ignores kills and pauses. */
function* ifSilent(result: FaultResult, machines: Machines): Work<FaultResult> {
  const members = yield* machines.stillAnswering?.(result.members) ?? ready([]);
  const detail = `it still answers after ${result.detail}; the program must run its server in its own process group`;
  return members.length === 0 ? result : { members, detail, skipped: true, wasIgnored: true };
}

/** A service manager kills a member that hangs in its shutdown, and reports an error as a failure of the service. */
export function shutdownResultOf(
  name: string,
  end: End | undefined,
  { withinMs, target }: Pick<FaultOf<"shutDown">, "withinMs" | "target">,
  signal = "SIGTERM",
): FaultResult {
  const result = (how: string) => ({ members: [name], detail: `${signal}${roleNote(target)}; ${how}` });
  if (end === undefined) return { ...result(`it was killed after ${withinMs} ms`), brokenRule: "shutdown-late" };
  if (end.reason !== "errorAtStop" && !isCrash(end.reason)) return result(`it ended (${statusText(end.status)})`);
  const reason = crashReasonIn(end.log) ?? "its log is empty";
  return { ...result(`it ended (${statusText(end.status)}): ${reason}`), brokenRule: "shutdown-error", end };
}

export function* startDown(
  names: readonly string[],
  machines: Machines,
  how: { readonly isHealing: boolean },
): Work<FaultResult> {
  const members = names.filter((name) => machines.stateOf(name) === "down" && machines.isMember(name));
  const started = members.length === 0 ? `${noneOf(names, machines)} was down` : `started ${members.join(", ")}`;
  return { members, detail: [started, ...(yield* machines.start(members, how))].join("; ") };
}

/** A repair of some members says nothing about the others. */
export const noneOf = (names: readonly string[], machines: Machines): string =>
  names.length === machines.names.length ? "no member" : `no member of {${names.join(", ")}}`;

export const resumed = (members: readonly string[], none: string): FaultResult => ({
  members,
  detail: members.length === 0 ? `${none} was paused` : `SIGCONT to ${members.join(", ")}`,
});

export function restartIfHealed(target: string, { healed, world }: Run): void {
  if (healed.has(target)) world.later(0, () => world.launch(world.makeFault({ fault: "restart", target })));
}
