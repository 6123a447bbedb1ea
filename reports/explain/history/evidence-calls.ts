/*
 * The calls that a violation names as its evidence, and the times that they span.
 */
import type { Violation } from "../../../scenarios/check/verdict.ts";
import type { Span } from "./near-faults.ts";

interface TimedCall {
  readonly call: { readonly id: number; readonly atMs: number };
  readonly returned: { readonly atMs: number } | undefined;
}

/** The ids of the wrong call, and of the calls that explain its answer. */
export const explainingCallsOf = ({ wrongAnswer }: Violation): number[] =>
  wrongAnswer === undefined ? [] : [...(wrongAnswer.related ?? []).map(({ call }) => call), wrongAnswer.call];

/** Those, and the calls of the contradiction. */
export const evidenceCallsOf = (violation: Violation): number[] => [
  ...new Set([...violation.calls, ...explainingCallsOf(violation)]),
];

export const remarkOn = (id: number, { wrongAnswer }: Violation): string | undefined =>
  wrongAnswer?.related?.find(({ call }) => call === id)?.remark;

/**
 * The times in which a fault can have caused the wrong answer, with the likeliest first: the wrong call, the time
 * since the call before it, each other call, and then the whole time of the evidence.
 */
export function spansOf(evidence: readonly TimedCall[], { calls, wrongAnswer }: Violation): Span[] {
  const spanOf = ({ call, returned }: TimedCall): Span => ({ fromMs: call.atMs, toMs: (returned ?? call).atMs });
  const wrong = evidence.find(({ call }) => call.id === (wrongAnswer?.call ?? calls.at(-1)));
  if (wrong === undefined) return evidence.map(spanOf);
  const { toMs } = spanOf(wrong);
  const earlier = evidence.filter(({ returned }) => returned !== undefined && returned.atMs < wrong.call.atMs);
  return [
    spanOf(wrong),
    ...earlier.slice(-1).map(({ call }) => ({ fromMs: call.atMs, toMs })),
    ...evidence.map(spanOf).reverse(),
    ...earlier.slice(0, 1).map(({ call }) => ({ fromMs: call.atMs, toMs })),
  ];
}
