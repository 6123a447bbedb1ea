/*
 * The simulator as a worker of a browser. Report pages carry a bundle of this module, and send it the requests of
 * scenarios/verdict/replay-messages.ts.
 */

import { messageOf } from "../../core/text.ts";
import { type AnyPlan, parseAnyPlan } from "../../scenarios/plan/any-plan.ts";
import { toStored } from "../../scenarios/plan/plan-format.ts";
import { issueText } from "../../scenarios/shape.ts";
import type {
  ReplayOrder,
  ReplaySource,
  SimulatorReply,
  SimulatorRequest,
} from "../../scenarios/verdict/replay-messages.ts";
import { clusterScope } from "./cluster/scope.ts";
import type { Recording } from "./scope.ts";
import { ownScopeOf, scopes } from "./scopes.ts";

/** The globals of a worker, which the types of Node lack. */
declare const self: {
  postMessage(reply: SimulatorReply): void;
  addEventListener(type: "message", listener: (event: { readonly data: SimulatorRequest }) => void): void;
};

let recording: Recording<AnyPlan> | undefined;

self.addEventListener("message", ({ data: request }) => {
  try {
    if (request.type === "run") self.postMessage(run(request.order));
    else self.postMessage({ type: "snapshots", members: recording?.snapshotsAt(request.position) ?? [] });
  } catch (error) {
    self.postMessage({ type: "error", message: messageOf(error) });
  }
});

function run({ source, invariants = true, verify = false }: ReplayOrder): SimulatorReply {
  const plan = planOf(source);
  const scope = ownScopeOf(plan);
  recording = scope.record(plan, { invariants, verify });
  const { result, trace } = recording;
  const stepTexts = "steps" in plan ? plan.steps.map((step) => scope.stepText?.(step) ?? "") : [];
  return { type: "run", run: { result, trace, stepTexts } };
}

/** @throws Error for a plan that `faultline replay` would refuse */
function planOf(source: ReplaySource): AnyPlan {
  const reading = parseAnyPlan(JSON.stringify("plan" in source ? source.plan : toStored(generate(source))));
  if (!reading.ok) throw new Error(reading.error);
  const issue = ownScopeOf(reading.plan).issueOf?.(reading.plan);
  if (issue !== undefined) throw new Error(issueText(issue));
  return reading.plan;
}

/** The plan of a small scope is complete only after a run. */
function generate(origin: Exclude<ReplaySource, { plan: object }>): AnyPlan {
  const scope = scopes[origin.scope];
  return scope.isSmall ? scope.run(scope.generate(origin)).plan : clusterScope.generate(origin);
}
