/*
 * Finds a `next` that forgets the calls with an unknown outcome, and so would report a violation of a correct server.
 *
 * An order that a right model allows stays allowed if one of its answers is lost. That is tried for a few calls,
 * up to the first input that shares a value with the lost output, because no client would have known that value.
 */
import { shownJson } from "../json.ts";
import type { Model, ModelCall, Placement } from "./rules.ts";

const triedPerName = 3;
const followedCallsMax = 40;
const statesMax = 50;

/**
 * @param order an order that the model allows
 * @param calls only the calls with their names are tried
 * @throws TypeError if the model rejects the order without one of its outputs
 */
export function requireLostOutputs(order: readonly Placement[], model: Model, calls: readonly ModelCall[]): void {
  const { steps } = model;
  for (const name of model.namesWithNext.filter((it) => calls.some((call) => call.name === it))) {
    const changes = [...order.entries()].filter(
      ([at, { call, before }]) => call.name === name && call.ret !== undefined && order[at + 1]?.before !== before,
    );
    for (const [at, first] of changes.slice(0, triedPerName))
      followWithoutOutput(first, order.slice(at + 1, at + 1 + followedCallsMax), model);
  }
  model.steps = steps;
}

function followWithoutOutput({ call, before }: Placement, later: readonly Placement[], model: Model): void {
  const { ret: _, output, interval, ...sent } = call;
  const [start = 0, end = 0] = interval ?? [];
  const lastEnd = Math.max(end, ...later.map((it) => it.call.interval?.[1] ?? end));
  let states = model.afterAny([before], { ...sent, ...(interval && { interval: [start, lastEnd] }) });
  const lost = valuesIn(output);
  for (const next of later) {
    if (states.includes(next.before) || states.length > statesMax) return;
    if (valuesIn(next.call.input).some((value) => lost.includes(value))) return;
    states = model.afterAny(states, next.call);
    if (states.length > 0) continue;
    throw new TypeError(
      `model.calls.${call.name}.next would reject a correct server: if its output ${shownJson(output)} is lost, it yields no state in which a later ${next.call.name} may return ${shownJson(next.call.output)}; for the output undefined, yield the states of every possible output`,
    );
  }
}

/** The numbers and strings in a JSON value, as texts. */
function valuesIn(json: unknown): string[] {
  if (typeof json === "number" || typeof json === "string") return [String(json)];
  return typeof json === "object" && json !== null ? Object.values(json).flatMap(valuesIn) : [];
}
