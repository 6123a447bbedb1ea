/*
 * The rounds of the run that has each kind of fault once, with the calls that it needs for an effect. Random rounds leave
 * the rarer kinds out of a short search. The crashes come early, because a restart cures the harm of the other faults.
 * The disk errors come before them too, because only a start reads what they have left.
 */
import { pageBytes } from "../../../disk/pages.ts";
import { type FaultWith, type KindOf, type PlannedFault, repairOf } from "../../../plan/faults/faults.ts";
import { at, type Moment } from "../../../plan/faults/timeline.ts";
import { someOf } from "../../../random-values.ts";
import { isCrash } from "../../../search/generate/outages.ts";
import { anyMember } from "../../../search/generate/swarm.ts";
import { gets } from "../../../search/generate/workload/register.ts";
import { oneBreakEach } from "./broken-connections.ts";
import { hourMs, wrongClocks } from "./optional-parts.ts";
import type { Choice } from "./parts.ts";
import { atEachNode, type Part, type Scene, type Stage, type Step, several } from "./scene.ts";
import { largeWrites, newKeys, overwrites, writes } from "./store-load.ts";

type FaultAt = (moment: Moment) => PlannedFault;

/** A few calls end within this time. */
const stepMs = 200;
/** The largest jump that no healing undoes. It also changes a timestamp in whole seconds. */
export const jumpMs = 3_000;

/** The turns of one kind in a shared round. The faults of one turn begin together, and the turns follow each other. */
interface Turns {
  readonly round: "diskError" | "operations" | "node" | "links" | "silence";
  readonly turns: readonly (readonly FaultAt[])[];
}

/** Each kind that a store can get. "scripted": `eachFault` has rounds of its own for it. "ofCores": see core-runs.ts. */
function turnsOf(
  stage: Stage,
  victim: string,
): Record<KindOf<FaultWith<{ stores: true }>>, Turns | "scripted" | "ofCores"> {
  const { members, operations, unitMs } = stage;
  const briefMs = Math.min(200, 1 + (unitMs >> 5));
  const peers = members.filter((name) => name !== victim);
  const one = (round: Turns["round"], ...faults: FaultAt[]): Turns => ({ round, turns: faults.map((it) => [it]) });
  return {
    failedWrite: one("diskError", (it) => it.failFile(victim, { call: "write" })),
    failedSync: one("diskError", (it) => it.failSync(victim, { persistent: false })),
    fullDisk: one("diskError", (it) => it.fillDisk(victim)),
    operation: { round: "operations", turns: operations.map((name) => [(it) => it.operation("leader", name)]) },
    slowDisk: one(
      "node",
      (it) => it.slowDisk(victim, briefMs),
      (it) => it.lateFileCalls(victim, { byMs: briefMs }),
    ),
    stall: one("node", (it) => it.stall("all", { byMs: briefMs, restMs: unitMs, forMs: unitMs >> 1 })),
    clockDrift: one("node", (it) => it.clockDrift(victim, 30_000)),
    pause: one("node", (it) => it.pause(victim)),
    lagConnections: one("links", (it) => it.lagConnections(victim)),
    slowLinks: one("links", (it) => it.slowLinks(victim, { delayMs: briefMs })),
    clogLinks: one("links", (it) => it.clogLinks(victim)),
    cutOneWay: { round: "links", turns: [peers.map((to) => (it) => it.cutOneWay({ from: victim, to }))] },
    partition: one("links", (it) => it.isolate(victim)),
    silenceConnections: {
      round: "silence",
      turns: [members.map((name) => (it) => it.silenceConnections(name, { connection: 0 }))],
    },
    kill: "scripted",
    powerLoss: "scripted",
    shutDown: "scripted",
    clockAhead: "scripted",
    clockBack: "scripted",
    dropClient: "scripted",
    lostReply: "scripted",
    damageDisk: "scripted",
    lostMessage: "ofCores",
    lateMessage: "ofCores",
    repeatedMessage: "ofCores",
    repeatedRequest: "ofCores",
  };
}

/** Leaves out the rounds whose faults the store or the world cannot have. */
export function eachFault(stage: Stage): Choice[] {
  const { outages, damages, unitMs, allows } = stage;
  const victim = anyMember(stage);
  const rows = Object.values(turnsOf(stage, victim));
  const turnsIn = (round: Turns["round"]) =>
    rows.flatMap((row) => (typeof row !== "string" && row.round === round ? row.turns : []));
  const scripted = (script: Part["stepsOf"]): Choice => ({
    by: undefined,
    script,
    victim,
    lengthMs: 1,
    parts: ["missedDelete"],
  });
  const roundOf = (lists: Turns["turns"]): Choice[] => {
    const allowed = lists.filter((list) => list.length > 0 && list.every((it) => allows(it(at(0)).fault)));
    return allowed.length === 0 ? [] : [scripted((scene) => inTurn(allowed, scene))];
  };
  const crashes = [...new Set(outages)].filter(isCrash);
  // A node may end at an error of its disk, and only a checkpoint starts it again.
  const diskErrors = turnsIn("diskError").flatMap((turn) => roundOf([turn]));
  return [
    ...diskErrors,
    ...crashes.map((by): Choice => ({ by, victim, lengthMs: unitMs >> 1, parts: ["commits"] })),
    ...diskErrors,
    ...roundOf(turnsIn("operations")),
    ...roundOf(turnsIn("node")),
    ...roundOf(turnsIn("links")),
    ...(allows(at(0).clockJump(victim, jumpMs).fault) ? [scripted(clockJumps)] : []),
    ...(allows(at(0).wrongClock(victim, hourMs).fault) ? farClocks.map(scripted) : []),
    ...(allows(at(0).dropClient("all").fault) ? [scripted(leavingClients)] : []),
    ...oneBreakEach(stage).map(scripted),
    ...roundOf(turnsIn("silence")),
    // Several checks leave out a cluster with a damaged node.
    ...someOf(stage.random, damages, 1).map((it) => scripted((scene) => it.generate(scene, scene))),
  ];
}

/** Each node gets writes during each fault. A full disk refuses only those that need a new block. */
function inTurn(lists: readonly (readonly FaultAt[])[], scene: Scene): Step[] {
  const { unitMs, valueBytesMax, members } = scene;
  const lengthMs = Math.max(stepMs, unitMs >> 1);
  return lists.flatMap((list, turn) => {
    const [fromMs, untilMs] = [scene.fromMs + turn * lengthMs, scene.fromMs + (turn + 1) * lengthMs];
    const faults = list.map((it) => it(at(fromMs)));
    const repairs = faults.slice(0, 1).flatMap(({ fault }) => repairOf(fault) ?? []);
    const load = faults.some(({ fault }) => fault.fault === "fillDisk")
      ? { calls: Math.ceil(6 / members.length), sources: [largeWrites(1, Math.min(valueBytesMax, 2 * pageBytes))] }
      : { calls: 2, sources: [writes(1), newKeys(1)] };
    return [
      ...faults,
      ...atEachNode(scene, { ...load, fromMs: fromMs + 4, untilMs: (fromMs + untilMs) >> 1 }),
      ...repairs.map((fault) => ({ atMs: untilMs, fault })),
      { waitsUntilMs: untilMs },
    ];
  });
}

/**
 * One clock after the other goes back, each between two writes of some keys. No later write hides the loss of the second.
 * The clocks then jump ahead in the same way.
 */
function clockJumps(scene: Scene): Step[] {
  const jumps = [-jumpMs, jumpMs].flatMap((byMs) => scene.members.map((name, home) => ({ name, home, byMs })));
  return jumps.flatMap(({ name, home, byMs }, turn) => {
    const fromMs = scene.fromMs + 3 * turn * stepMs;
    const around = { fromMs, untilMs: fromMs + 2 * stepMs, home, calls: 2 };
    return [
      at(fromMs + stepMs).clockJump(name, byMs),
      ...several(byMs < 0 ? 2 : 0, () => ({ ...around, sources: [overwrites(1)] })),
      { ...around, calls: 4, keys: 1, sources: scene.sources },
    ];
  });
}

/**
 * One clock is behind, and then all are ahead. The healing sets them back behind the times that the nodes have stored. The
 * victim starts only then, because some servers compare such a time only at their start.
 */
const farClocks: readonly Part["stepsOf"][] = [
  (scene) => wrongClocks(scene, [scene.victim], -1, scene.fromMs),
  (scene) => {
    const { members, victim, fromMs, unitMs } = scene;
    return [...wrongClocks(scene, members, 1, fromMs), at(fromMs + unitMs).kill(victim)];
  },
];

/** Clients leave after their first send, and after later ones, because a handshake or a transaction needs several. */
function leavingClients({ fromMs: firstMs, members, sources }: Scene): Step[] {
  const loads = [[writes(1)], [gets(1)], sources];
  const drops = [1, 2, 3, 4].flatMap((count) => loads.map((load) => ({ count, load })));
  return drops.flatMap(({ count, load }, turn) => {
    const [fromMs, home] = [firstMs + turn * stepMs, (turn + count) % members.length];
    return [
      at(fromMs).dropClient("all", { count, forMs: stepMs }),
      { fromMs: fromMs + 4, calls: count + 1, keys: 1, sources: load, home },
      { waitsUntilMs: fromMs + stepMs },
    ];
  });
}
