/*
 * The ways in which a round calls the operations of a store file. Each checkpoint undoes them, so operations that build on
 * each other must share a round.
 */
import { at } from "../../plan/timeline.ts";
import { between, oneOf, someOf, upTo, withProbability } from "../../random-values.ts";
import {
  anyMomentMs,
  away,
  episodeFrom,
  oneVictim,
  type Part,
  type Scene,
  type Step,
  several,
  writesAround,
} from "./scene.ts";

/** By the name that `features` of a plan has. */
export const operationParts = {
  operations: { percent: 50, stepsOf: operations },
  procedure: { percent: 30, stepsOf: procedure },
  unansweredOperation: { percent: 30, isClosing: true, stepsOf: unansweredOperation },
} as const satisfies { readonly [name: string]: Part };

/** A second call of an operation meets what the first has left. An outage may follow while it is half done. */
function operations(scene: Scene): Step[] {
  const { random, fromMs, unitMs } = scene;
  return someOf(random, scene.operations, oneOf(random, [1, 2, 3])).flatMap((name) => {
    const target = oneOf(random, [oneVictim(scene), oneVictim(scene), ...someOf(random, scene.members, 2), "leader"]);
    const timesMs = several(oneOf(random, [1, 2, 3]), () =>
      withProbability(random, 30) ? fromMs - upTo(random, unitMs >> 3) : anyMomentMs(scene),
    );
    const meeting = someOf(random, timesMs, random.below(2)).flatMap((ms) => writesAround(scene, ms));
    const episode = episodeFrom(Math.max(...timesMs) + upTo(random, unitMs >> 2, 2), scene);
    const next = someOf(random, scene.outages, withProbability(random, 30) ? 1 : 0).flatMap((by) =>
      away(scene, { by, target: oneOf(random, [target, target, "leader"]) }, episode),
    );
    return [...timesMs.map((ms) => at(ms).operation(target, name)), ...meeting, ...next];
  });
}

/** Operations at one node after the other, as in a migration. They can leave so few voters that each of them is needed. */
function procedure(scene: Scene): Step[] {
  const { random, members, beginMs, fromMs, untilMs, unitMs } = scene;
  const names = someOf(random, scene.operations, oneOf(random, [1, 2, 3]));
  const firstMs = oneOf(random, [beginMs, Math.min(untilMs, fromMs + unitMs), untilMs]);
  const gapMs = upTo(random, unitMs >> 2, 8);
  const calls = someOf(random, members, between(random, { min: 2, max: 5 })).flatMap((target, turn) =>
    someOf(random, names, 1).map((name) => at(firstMs + turn * gapMs).operation(target, name)),
  );
  return [...calls, ...calls.slice(-1).flatMap(({ atMs }) => writesAround(scene, atMs))];
}

/**
 * Calls operations while the messages from or to one node are late or lost. An operation that needs those messages stays half
 * done. This part comes last, because the next election would clean up after it.
 */
function unansweredOperation(scene: Scene): Step[] {
  const { random, members, untilMs, unitMs, allows } = scene;
  const fromMs = untilMs + unitMs;
  const [isMute, isCut] = [withProbability(random, 60), withProbability(random, 50)];
  const delayMs = between(random, { min: unitMs >> 3, max: unitMs >> 1 });
  return someOf(random, members, scene.operations.length > 0 ? 1 : 0).flatMap((node) => {
    const links = members.flatMap((other) =>
      other === node ? [] : isMute ? { from: node, to: other } : { from: other, to: node },
    );
    const faults = links.map((link) => {
      const delay = at(fromMs).delayLink({ ...link, delayMs });
      return isCut || !allows(delay.fault) ? at(fromMs).cutOneWay(link) : delay;
    });
    const calls = someOf(random, scene.operations, 3).map((name) =>
      at(fromMs + upTo(random, unitMs >> 2, 8)).operation(oneOf(random, [node, ...someOf(random, members, 1)]), name),
    );
    const writes = [fromMs + 4, fromMs + (unitMs >> 1)].flatMap((ms) => writesAround(scene, ms));
    return [...faults, ...calls, ...writes, { waitsUntilMs: fromMs + unitMs }];
  });
}
