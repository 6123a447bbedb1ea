/*
 * The members that the drill has started, as the table of faults changes them.
 */

import { setTimeout as pause } from "node:timers/promises";
import { ruleOf } from "../../../scenarios/disk/call-faults.ts";
import type { Interrupt } from "../../../scenarios/plan/faults/faults.ts";
import { isDiskMoment, isLogMoment } from "../../../scenarios/plan/faults/moments.ts";
import { skipped } from "../../../scenarios/run/faults/fault-effect.ts";
import { diskTraps, type Occasion } from "../../../scenarios/run/faults/interrupts.ts";
import type { Machines } from "../../../scenarios/run/faults/machines.ts";
import { LostDisks } from "../../../scenarios/targets/etcd/lost-disks.ts";
import type { EtcdOperator } from "../../../scenarios/targets/etcd/operator.ts";
import { damageStoredRecord, flipStoredValue } from "../disk/backend-file.ts";
import { workOf } from "../load/work-promises.ts";
import { type Capabilities, whyNotPossible } from "../machine/abilities.ts";
import type { Cluster } from "../members/cluster.ts";
import { disksOf, flipBit } from "./disk-faults.ts";
import { setFailpoint } from "./failpoints.ts";
import type { FaultContext } from "./fault-context.ts";
import type { GuardedRestore } from "./guarded-restore.ts";
import { followLog } from "./log-moments.ts";
import { operatorOf } from "./operator.ts";

/** @param guard only for a program that does not promise to survive an old disk */
export function localMachines(
  capabilities: Capabilities,
  context: FaultContext,
  guard: GuardedRestore | undefined,
): Machines & { readonly operator: EtcdOperator | undefined; readonly lostDisks: LostDisks } {
  const { cluster, processes, background } = context;
  const { names, links, disks, points } = processes;
  const operator = operatorOf(context);
  const lostDisks = new LostDisks(guard?.around(disksOf(context)) ?? disksOf(context), operator);
  /** Each ends the wait for a moment, and lets a held call go on. Bounded by the faults of the plan. */
  const releases: (() => Promise<void>)[] = [];
  const silence = async (name: string, connection: number | undefined) => {
    if (connection !== undefined) return skipped("a drill cannot silence a single connection", [name]);
    const count = await links.silence(name);
    const detail = `${count} connections drop all further data`;
    return count === 0 ? skipped("it has no open connection", [name]) : { members: [name], detail };
  };
  return {
    names,
    lostDisks,
    shutdownMsPerPeer: processes.setup.shutdownMsPerPeer ?? 0,
    stopMs: processes.setup.stopMs,
    // Only disks that the drill serves still know that data.
    keepsUnsyncedData: processes.hasServedDisks,
    whyNot: (fault) => whyNotPossible(fault, capabilities),
    // A healing waits for an interrupt that asks for its target.
    candidates: () => workOf(() => background.run(async () => cluster.candidates(await cluster.leader()))),
    stateOf: cluster.stateOf,
    isMember: cluster.isMember,

    kill: (killed) => workOf(() => Promise.all(killed.map((name) => processes.kill(name))).then(() => undefined)),
    losePower: (hit, kind) => workOf(() => processes.losePower(hit, kind)),
    shutDown: (name, withinMs) => workOf(() => processes.shutDown(name, withinMs)),
    *start(down, how) {
      const start = (name: string) => guard?.start(name) ?? processes.startMember(name).then(() => []);
      const remarks = yield* workOf(() => Promise.all(down.map(start)));
      return [...remarks.flat(), ...(yield* lostDisks.replaceWiped(down, how))];
    },
    pause: (name) => processes.pause(name),
    resume: (name) => processes.resume(name),
    stillAnswering: (stopped) => workOf(() => stillAnswering(stopped, cluster)),

    cut: (cut) => workOf(() => links.cut(cut)),
    clog: (name) => workOf(() => links.clog(name)),
    slowLinks: (slow, { delayMs, bytesPerSecond }) => workOf(() => links.slow(slow, { delayMs, bytesPerSecond })),
    setLinks: (parameters) => workOf(() => links.setParameters(parameters)),
    healLinks: (among) => workOf(() => (among.length === names.length ? links.heal() : links.healAmong(among))),

    slowDisk: (name, fault) =>
      workOf(() =>
        "call" in fault ? processes.servedDisks.addRule(name, ruleOf(fault)) : disks.slowSyncs(name, fault.byMs),
      ),
    *failDisk(name, fault) {
      processes.expectDiskFailure(name);
      yield* workOf(() =>
        fault.fault !== "failSync" ? processes.servedDisks.addRule(name, ruleOf(fault)) : disks.failSyncs(name, fault),
      );
    },
    *fillDisk(name) {
      processes.expectDiskFailure(name);
      return yield* workOf(() => disks.fill(name));
    },
    freeDisk: (name) => workOf(() => disks.free(name)),
    repairDisk: (name) => workOf(() => processes.repairDisk(name)),
    damageFiles: (name, damage) => workOf(() => processes.damageFiles(name, damage)),

    jumpClock: (name, byMs) => processes.clocks.jump(name, byMs),
    driftClock: (name, ppm) => points.set(name, "clock-drift", ppm),
    restorePace: (name) => points.clear(name, ["clock-drift"]),

    watch: (interrupt, begin) =>
      workOf(() => watch(interrupt, begin, context).then((release) => void releases.push(release))),
    endWaits: () =>
      workOf(() =>
        Promise.all([background.cancel(), links.endBreaks(), ...releases.splice(0).map((release) => release())]).then(
          () => undefined,
        ),
      ),

    restartsAfterDiskError: cluster.restartsAfterDiskError,
    operator,
    operations: cluster.operations,
    own: {
      ...lostDisks.faults,
      damageRecord: (name) => workOf(() => flipBit(name, context, damageStoredRecord)),
      flipValue: (name) => workOf(() => flipBit(name, context, flipStoredValue)),
      failpoint: (name, fault) => workOf(() => setFailpoint(name, fault, context)),
      breakConnection: (fault, report) => workOf(() => links.breakConnection(fault, report)),
      silenceConnections: (name, { connection }) => workOf(() => silence(name, connection)),
    },
  };
}

/** A running member answers within a few milliseconds. A paused one delays the next fault by this time. */
const silentForMs = 100;
/** A signal takes a moment to reach all threads, and longer on a busy machine. So early answers prove nothing. */
const answersForMs = 1_000;

async function stillAnswering(names: readonly string[], cluster: Cluster): Promise<readonly string[]> {
  const keepsAnswering = async (name: string): Promise<boolean> => {
    for (const untilMs = performance.now() + answersForMs; performance.now() < untilMs; await pause(10)) {
      const status = await cluster.status(cluster.names.indexOf(name), silentForMs);
      // An interrupt may have repaired it meanwhile.
      if (status === undefined || cluster.stateOf(name) === "running") return false;
    }
    return true;
  };
  const answering = await Promise.all(names.map(keepsAnswering));
  return names.filter((_, position) => answering[position]);
}

/**
 * Waits for a moment in the logs or at the disks. A disk holds the member in its call until a fault without delay has
 * been made.
 *
 * @returns the function that ends the wait
 */
async function watch(
  { after, count }: Interrupt,
  begin: (occasion: Occasion) => void,
  { processes, background }: FaultContext,
): Promise<() => Promise<void>> {
  if (isDiskMoment(after)) {
    const trap = processes.servedDisks.setTrap({ ...diskTraps[after], count }, (member) =>
      begin({ member, release: () => void background.run(async () => (await trap)()) }),
    );
    return trap;
  }
  let momentsLeft = count;
  const see = (member: string): void => {
    if (--momentsLeft === 0) begin({ member, release: stop });
  };
  const stops = isLogMoment(after)
    ? processes.names.map((name) => followLog(processes.logFileOf(name), after, () => see(name)))
    : [];
  const stop = (): void => {
    for (const each of stops.splice(0)) each();
  };
  return async () => stop();
}
