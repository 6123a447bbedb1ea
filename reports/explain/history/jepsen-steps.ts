/*
 * The steps of a violation in a Jepsen history: its calls, and the faults of the nemesis around them.
 */
import type { JepsenCalls } from "../../../scenarios/check/jepsen/calls.ts";
import type { Violation } from "../../../scenarios/check/verdict.ts";
import { faultText } from "../../../scenarios/plan/faults/fault-text.ts";
import type { Mask } from "../../../scenarios/secrets/mask.ts";
import type { StoryStep } from "../../../scenarios/verdict/run-result.ts";
import { explainingCallsOf, remarkOn, spansOf } from "./evidence-calls.ts";
import type { TimedStep } from "./fault-steps.ts";
import { shownEventsOfJepsen } from "./jepsen-events.ts";
import { faultsNear } from "./near-faults.ts";
import { pairOperations } from "./pairs.ts";
import { callerOf, storeLane } from "./shown-history.ts";

/** The timeline still marks all calls of a larger violation. */
const callsMax = 16;

export function storyOfJepsen(calls: JepsenCalls, violation: Violation | undefined, mask?: Mask): StoryStep[] {
  if (violation === undefined) return [];
  const open = violation.openCalls ?? [];
  const ids = new Set([...violation.calls.slice(-callsMax), ...explainingCallsOf(violation)]);
  const events = shownEventsOfJepsen(calls, mask, (id) => ids.has(id) || open.includes(id));
  const pairs = pairOperations(events);
  const evidence = pairs.filter(({ call }) => ids.has(call.id));
  const spans = spansOf(evidence, violation);
  const endMs = Math.max(...spans.map(({ toMs }) => toMs));
  const faults = events.filter((event) => event.type === "fault");
  const near = faultsNear(faults, spans);
  const unit = calls.length === 0 ? "" : calls.place(0).split(" ")[0];
  const steps: TimedStep[] = [
    ...faults
      .filter(({ atMs }) => atMs <= endMs)
      .map(
        (it): TimedStep => ({
          atMs: it.atMs,
          kind: "fault",
          text: faultText(it),
          ...(!near.includes(it) && { isDetail: true }),
        }),
      ),
    ...pairs.map(({ call, returned }): TimedStep => {
      const remark = remarkOn(call.id, violation);
      const place = call.member === storeLane ? "" : ` at ${call.member}`;
      const text = `${unit} ${call.id}, ${callerOf(call)}${place}: ${call.request()} → ${returned?.answer() ?? "no answer"}${remark ? `, ${remark}` : ""}`;
      return { atMs: call.atMs, kind: "call", text, call: call.id, ...(ids.has(call.id) && { isEvidence: true }) };
    }),
  ];
  return steps.sort((a, b) => a.atMs - b.atMs);
}
