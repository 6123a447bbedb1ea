/*
 * Says when the writes of an episode were lost, and which fault they belong to.
 */
import type { Losses } from "../../scenarios/check/verdict.ts";
import { faultText } from "../../scenarios/plan/faults/fault-text.ts";
import type { FaultPeriod } from "../../scenarios/verdict/fault-periods.ts";
import { type Crash, widestOf } from "../../scenarios/verdict/signature/crashes.ts";
import type { LossEvidence } from "../../scenarios/verdict/signature/fault-evidence.ts";
import { durationText, secondsText } from "../host/html.ts";

/** For example "All 37 were acknowledged from 10.807 s to 12.553 s, during one fault: n1 is cut off …". */
export function lossesText(
  { count, total }: Losses,
  { firstMs, lastMs, during, before, jumps = [], crashes, next, replacements = [] }: LossEvidence,
): string {
  const subject = count === 1 ? "It was" : `${count === total ? `All ${count}` : `${count} of them`} were`;
  const when = count === 1 ? `at ${secondsText(firstMs)}` : `from ${secondsText(firstMs)} to ${secondsText(lastMs)}`;
  const faults = during.length === 1 ? "one fault" : "these faults";
  const within = during.length === 0 ? "" : `, during ${faults}: ${during.map(periodText).join("; ")}`;
  const since =
    before === undefined
      ? ""
      : `, ${durationText(firstMs - before.toMs)} after the end of this fault: ${periodText(before)}`;
  const clocks = jumps.map((jump) => `${faultText(jump)} (${secondsText(jump.atMs)})`).join(", and ");
  const earlier = clocks && ` Before ${count === 1 ? "that" : "the first"} write, ${clocks}.`;
  const replaced = replacements.map((it) => `${faultText(it)} (${secondsText(it.atMs)})`).join("; ");
  const crash = widestOf(crashes);
  const then = crash
    ? `${crashText(crash)} (${secondsText(crash.event.atMs)})`
    : next
      ? periodText(next)
      : replaced || undefined;
  // The answer to a write can arrive after the fault that lost it.
  const link = (crash?.event.atMs ?? next?.fromMs ?? lastMs) < lastMs ? "Before the answer," : "Then";
  const end = then === undefined ? "" : ` ${link} ${then}.`;
  return `${subject} acknowledged ${when}${since}${within}.${end}${earlier}`;
}

function crashText({ event, isJoint }: Crash): string {
  if (event.type === "life") return `${event.member} ends by itself`;
  return faultText(isJoint ? { ...event, fault: "killAll" } : event);
}

function periodText({ name, members, fromMs, toMs }: FaultPeriod): string {
  const times = Number.isFinite(toMs)
    ? `${secondsText(fromMs)} to ${secondsText(toMs)}`
    : `from ${secondsText(fromMs)}`;
  return `${faultText({ fault: name, members, detail: "" })} (${times})`;
}
