/*
 * Validates the faults that a user writes, in the option `faults` or for `inject`.
 */

import { site } from "../../../scenarios/plan/faults/fault-fields.ts";
import { faultShapes } from "../../../scenarios/plan/faults/faults.ts";
import type { Plan } from "../../../scenarios/plan/plan.ts";
import { checkPlan } from "../../../scenarios/plan/plan-format.ts";
import {
  byTag,
  either,
  isRecord,
  name,
  objectOf,
  oneOfTexts,
  type Shape,
  trueOrFalse,
  wholeNumber,
} from "../../../scenarios/shape.ts";
import {
  mayHaveDuration,
  messageKinds,
  momentCalls,
  type ProgramFault,
} from "../../../scenarios/targets/client/faults.ts";
import { MisuseError } from "../../../scenarios/targets/client/misuse.ts";
import { dayMs, memberFaultsOf } from "../../../scenarios/targets/client/seeds/seed-plans.ts";

export const natural = wholeNumber({ min: 0, max: Number.MAX_SAFE_INTEGER });
/** Leaves time for the start of the cluster within the longest fault phase of a plan. */
export const duration = wholeNumber({ min: 1, max: dayMs - 400_000 });
export const isText = (value: unknown): boolean => typeof value === "string";

const target = either({ yes: name, no: natural }, isText);
const ofClient = objectOf({ fault: name, client: target });
const ofProcess = objectOf({ fault: name, process: target });
const anyFault = byTag("fault", {
  ...faultShapes,
  cutOff: ofClient,
  disconnect: objectOf({ fault: name, client: target }, { except: name }),
  loseReply: ofClient,
  slowClient: objectOf({ fault: name, client: target, byMs: duration }),
  killProcess: ofProcess,
  restartProcess: ofProcess,
  pauseProcess: ofProcess,
  resumeProcess: ofProcess,
  moveClock: objectOf({ fault: name, process: target, byMs: wholeNumber({ min: -3_650 * dayMs, max: 3_650 * dayMs }) }),
  stallProcess: objectOf({
    fault: name,
    process: target,
    firstSite: site,
    lastSite: site,
    byMs: duration,
    restMs: natural,
  }),
  compact: objectOf({ fault: name }),
});

/** The faults of members that a user may mistake for those of a process. */
const ofProcessInstead: { readonly [fault: string]: string } = {
  kill: "killProcess",
  restart: "restartProcess",
  pause: "pauseProcess",
  resume: "resumeProcess",
  clockJump: "moveClock",
};

export const faultShape: Shape = (value, place) => {
  const { fault, target: member, client, process: named } = isRecord(value) ? value : {};
  const instead = typeof fault === "string" && Object.hasOwn(ofProcessInstead, fault) && ofProcessInstead[fault];
  const other = client ?? named ?? member;
  if (!instead || typeof other !== "string" || (other === member && /^(?:n\d+|leader|follower|all)$/.test(other))) {
    return anyFault(value, place);
  }
  const problem = `${fault} affects a member (n1, n2, …, leader or follower), and "${other}" is none`;
  return { place, problem, remedy: `for a process of spawn(), write { fault: "${instead}", process: "${other}" }` };
};

const filters = {
  call: oneOfTexts(momentCalls),
  key: name,
  client: name,
  count: wholeNumber({ min: 1, max: Number.MAX_SAFE_INTEGER }),
  withinMs: natural,
  use: natural,
  alone: trueOrFalse,
};
const edge = either(
  {
    yes: objectOf({ after: oneOfTexts(messageKinds) }, filters),
    no: objectOf({ before: oneOfTexts(messageKinds) }, filters),
  },
  (value) => isRecord(value) && "after" in value,
);
const when: Shape = (value, place) => {
  const { before, after, call = "watch" } = isRecord(value) ? value : {};
  if ((before ?? after) !== "event" || call === "watch") return edge(value, place);
  return { place: `${place}.call`, problem: "only a watch has events", remedy: 'remove it, or wait for a "reply"' };
};

/** The fields that say when a fault begins and ends. */
export const timing = { forMs: duration, when };
export const plannedFaultShape = objectOf({ atMs: wholeNumber({ min: 0, max: dayMs }), fault: faultShape }, timing);

/** Checks what the shapes cannot: the names of members, and the limits of their settings. @throws MisuseError */
export function assertPlan(plan: Plan, faults: readonly ProgramFault[], place: string): void {
  const [problem] = faults.flatMap((fault) => durationProblemOf(fault) ?? []);
  if (problem !== undefined) throw new MisuseError(`${place}: ${problem}`);
  const reading = checkPlan({ ...plan, faults: memberFaultsOf(faults) });
  if (reading.ok) return;
  const named = reading.error.replace(/^plan\.faults\S*:/, `${place}:`);
  throw new MisuseError(named.replace(/^plan\.members\S*\.config/, "options.memberSettings"));
}

/** Returns the problem and the remedy if the fault has a duration but no repair. */
function durationProblemOf({ fault, forMs }: ProgramFault): string | undefined {
  if (forMs === undefined || mayHaveDuration(fault)) return undefined;
  return fault.fault === "slowDisk"
    ? "slowDisk with forMs needs the name of a member, because a role may move; write n1, n2, … as its target"
    : `${fault.fault} has no automatic repair; remove its forMs`;
}
