/*
 * The rounds that break one connection after the other. They aim at the code that retries, resumes and reconnects. A crash
 * would reset that code's state, so most of them have no other fault.
 */

import { anyClient, anyNode } from "../../../plan/faults/messages.ts";
import { oneOf, someOf, upTo } from "../../../random-values.ts";
import { anyMember } from "../../../search/generate/swarm.ts";
import { gets } from "../../../search/generate/workload/register.ts";
import { breakAt, lostReplyTo, type Point, watchedPut } from "./break-parts.ts";
import type { Choice } from "./parts.ts";
import { type Scene, type Stage, type Step, several } from "./scene.ts";
import { newKeys, writes } from "./store-load.ts";

/** The ends whose connections may break. Nodes come twice, because most bugs need a connection between nodes. */
const openersOf = ({ allows }: Stage): string[] =>
  [anyNode, anyClient, anyNode].filter((from) => allows(lostReplyTo(from).fault));

const turnsInRound = 12;

/** One round of breaks for each opener, and one in which a node catches up meanwhile. */
export function brokenConnections(stage: Stage): Choice[] {
  const { random, outages, unitMs } = stage;
  const openers = openersOf(stage);
  const victim = anyMember(stage);
  const returns = someOf(random, outages, openers.includes(anyNode) ? 1 : 0).map(
    (by): Choice => ({ by, victim, lengthMs: 2 * unitMs, parts: ["eachSide", "backlog", "brokenReturn"] }),
  );
  const script = (from: string) => (scene: Scene) =>
    inTurns(
      several(turnsInRound, () => from),
      scene,
    );
  return [
    ...openers.map((from) => ({ by: undefined, script: script(from), victim, lengthMs: 1, parts: [] })),
    ...returns,
  ];
}

/** For the run that has each kind of fault once. Empty if the store can lose no connection. */
export const oneBreakEach = (stage: Stage): ((scene: Scene) => Step[])[] =>
  openersOf(stage).length === 0 ? [] : [(scene) => inTurns(openersOf(stage), scene)];

/**
 * Each turn breaks a connection that the calls at one node use, and may break the next ones in their handshakes. A second
 * client goes on at that node, so that new calls meet those that wait for the reconnection.
 */
function inTurns(openers: readonly string[], scene: Scene): Step[] {
  const { random, members, unitMs, sources } = scene;
  const turnMs = Math.max(500, unitMs);
  return openers.flatMap((from, turn) => {
    const [fromMs, home] = [scene.fromMs + turn * turnMs, random.below(members.length)];
    const point = oneOf<Point>(random, [
      "reply",
      "reply",
      "reply",
      "request",
      from === anyNode ? "rareMessage" : "reply",
    ]);
    const load = oneOf(random, [[gets(1)], [writes(1), newKeys(1)], sources]);
    return [
      breakAt(fromMs, { from, point }, scene),
      ...several(oneOf(random, [0, 0, 1, 2]), () => breakAt(fromMs, { from, point: "handshake" }, scene)),
      ...(scene.watchesPuts && turn % 2 === 0
        ? watchedPut(fromMs + 1, { home })
        : [{ fromMs: fromMs + 1, calls: 3, sources: load, home }]),
      { fromMs: fromMs + upTo(random, 64, 2), untilMs: fromMs + (turnMs >> 1), calls: 2, sources: [newKeys(1)], home },
      { waitsUntilMs: fromMs + turnMs },
    ];
  });
}
