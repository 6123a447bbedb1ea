/*
 * Gives the diagram of a folder with services one lane for each machine. Its commands share the lane of their machine,
 * at which their messages begin.
 */

import { kindOf, testMachine } from "../../../scenarios/targets/folder/folder.ts";
import type { StoryStep } from "../../../scenarios/verdict/run-result.ts";
import type { RunEvent } from "./events.ts";
import { type Selection, stepNumbersOf } from "./select.ts";

/** Keeps the events of the commands that are steps. The bands and the faults already show when a machine is down. */
export function onMachines(events: readonly RunEvent[], steps: readonly StoryStep[]): RunEvent[] {
  const told = new Map(steps.map((step) => [step.programEvent, step]));
  return events.flatMap((event): RunEvent | [] => {
    const { kind, lane, programEvent, isRoutine, isOfMember } = event;
    if (kind === "state") {
      const isStep = steps.some((it) => it.kind === "member" && it.actor === lane && it.atMs === event.atMs);
      return isStep ? event : { ...event, isRoutine: true };
    }
    // The calls of a driver's history name no machine. Their messages are the arrows.
    if (event.call !== undefined) {
      const step = kind === "request" ? steps.findIndex(({ call }) => call === event.call) : -1;
      const { position, atMs = 0 } = event;
      if (step < 0) return [];
      const command = steps.slice(0, step).findLast(({ actor }) => actor && kindOf(actor));
      return {
        kind: "note",
        position,
        atMs,
        lane: command?.container ?? testMachine,
        text: steps[step]?.text ?? "",
        step,
      };
    }
    if (programEvent === undefined) return isRoutine ? [] : event;
    const step = told.get(programEvent);
    return step === undefined
      ? []
      : { ...event, lane: isOfMember ? lane : (step.container ?? testMachine), text: step.text, isOfMember: true };
  });
}

/** Chooses the steps, and the messages and log lines that `onMachines` has kept. */
export function selectOnMachines(events: readonly RunEvent[], steps: readonly StoryStep[]): Selection {
  const stepNumbers = stepNumbersOf(events, steps);
  const stepAt = (index: number): StoryStep | undefined => steps[(stepNumbers.get(index) ?? 0) - 1];
  const shown = events.flatMap(({ kind, isLog }, index) =>
    kind === "receive" || kind === "lose" || isLog || stepAt(index) ? index : [],
  );
  return { shown, stepNumbers, evidence: new Set(shown.filter((index) => stepAt(index)?.isEvidence)) };
}

/** For `faultline crash`: gives the machine's remarks the words of their steps, and adds the changes of the damaged file. */
export function withFileChanges(events: readonly RunEvent[], steps: readonly StoryStep[]): RunEvent[] {
  const numbers = stepNumbersOf(events, steps);
  const waiting = [...steps.entries()].filter(([, { kind, isEvidence }]) => kind === "step" && isEvidence);
  const takeBefore = (number: number, position = 0): RunEvent[] =>
    waiting
      .splice(0, waiting.filter(([step]) => step < number).length)
      .map(([step, { text, atMs = 0 }]) => ({ kind: "note", position, atMs, lane: testMachine, text, step }));
  const merged = events.flatMap((event, index) => {
    const number = numbers.get(index) ?? 0;
    const { text } = (event.isOfMember && steps[number - 1]) || event;
    return [...takeBefore(number, event.position), { ...event, text }];
  });
  return [...merged, ...takeBefore(Infinity, events.at(-1)?.position)];
}
