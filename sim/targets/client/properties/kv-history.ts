/*
 * A fast-check arbitrary for linearizable histories. The reference model executes requests one after the other, and each
 * call and return is then moved away from that moment. So every history is correct, also after shrinking.
 */
import * as fc from "fast-check";
import { assert } from "../../../../core/index.ts";
import { foreignMeta } from "../../../../scenarios/check/formats/foreign.ts";
import { applyKv, emptyKvState } from "../../../../scenarios/history/etcd-model/kv.ts";
import type { CallEvent, HistoryEvent, KvOperation, ReturnEvent } from "../../../../scenarios/history/history.ts";
import { listOf, name, objectOf, requireShape, trueOrFalse, wholeNumber } from "../../../../scenarios/shape.ts";
import { type KvRequestOptions, kvRequest } from "./kv-request.ts";
import { type PortableArbitrary, portable } from "./portable-arbitrary.ts";

export interface KvHistoryOptions extends KvRequestOptions {
  /** Default: 20. */
  readonly operationsMax?: number;
  /** Whether some requests or replies are lost. Default: true. */
  readonly unknownOutcomes?: boolean;
}

interface Step {
  readonly operation: KvOperation;
  /** Times from the call to the effect, and from the effect to the return. */
  readonly requestMs: number;
  readonly replyMs: number;
  readonly lost: "nothing" | "request" | "reply";
}

const stepMs = 10;
const delayMsMax = 3 * stepMs;
const optionsShape = objectOf(
  {},
  { keys: listOf(name), operationsMax: wholeNumber({ min: 1, max: 10_000 }), unknownOutcomes: trueOrFalse },
);

/** What concurrent clients of a correct etcd may observe. Shrinks to few operations that do not overlap. */
export function kvHistory(options: KvHistoryOptions = {}): PortableArbitrary<HistoryEvent[]> {
  requireShape(optionsShape, options, "kvHistory");
  const { operationsMax = 20, unknownOutcomes = true, ...ofRequests } = options;
  const delayMs = fc.integer({ min: 1, max: delayMsMax });
  const lost = fc.oneof(
    { withCrossShrink: true },
    { weight: 9, arbitrary: fc.constant("nothing") },
    { weight: unknownOutcomes ? 1 : 0, arbitrary: fc.constantFrom("request", "reply") },
  );
  const step = fc.record({ operation: kvRequest(ofRequests), requestMs: delayMs, replyMs: delayMs, lost });
  const steps = fc.array(step, { minLength: 1, maxLength: operationsMax, size: "max" });
  return portable(steps.map(withAnswer).map(historyOf));
}

/** A history without any answer shows nothing, and its verdict is "unknown". */
const withAnswer = (steps: readonly Step[]): readonly Step[] =>
  steps.some(({ lost }) => lost === "nothing") ? steps : steps.map((step) => ({ ...step, lost: "nothing" }));

function historyOf(steps: readonly Step[]): HistoryEvent[] {
  let state = emptyKvState(1);
  const events: (CallEvent | ReturnEvent)[] = [];
  // By client. A client has one call in flight, and stops after an unknown outcome.
  const busyUntilMs: number[] = [];
  for (const [position, { operation, requestMs, replyMs, lost }] of steps.entries()) {
    const effectMs = delayMsMax + position * stepMs;
    const idle = busyUntilMs.findIndex((untilMs) => untilMs < effectMs - requestMs);
    const ids = { id: position + 1, client: (idle < 0 ? busyUntilMs.length : idle) + 1 };
    const result = applyKv(state, operation);
    assert(result.ok, "the model accepts every generated request");
    if (lost !== "request") state = result.state;
    const returned = { type: "return", ...ids, atMs: effectMs + replyMs } as const;
    busyUntilMs[ids.client - 1] = lost === "nothing" ? returned.atMs : Number.POSITIVE_INFINITY;
    events.push(
      { type: "call", ...ids, atMs: effectMs - requestMs, member: "n1", operation },
      lost === "nothing"
        ? { ...returned, outcome: "ok", revision: state.revision, raftTerm: 1, answer: result.answer }
        : { ...returned, outcome: "unknown", error: "context deadline exceeded" },
    );
  }
  return [foreignMeta("model", 1), ...events.sort((a, b) => a.atMs - b.atMs)];
}
