/*
 * The parts of a plan that a reader can remove or move, and the faults that a reader can add. Each change returns a new
 * plan, which the simulator validates.
 */

import type { TraceEvent } from "../../../../scenarios/history/trace.ts";
import { type AnyPlan, isStepPlan } from "../../../../scenarios/plan/any-plan.ts";
import type { Fault } from "../../../../scenarios/plan/faults/faults.ts";
import type { Plan } from "../../../../scenarios/plan/plan.ts";
import { plannedOperationText } from "../../../../scenarios/plan/planned-text.ts";
import type { SmallScopeName, StepPlan } from "../../../../scenarios/plan/step-plan.ts";
import type { ReplayedRun } from "../../../../scenarios/verdict/replay-messages.ts";
import { quoteKey } from "../../../../scenarios/workloads/texts.ts";

export interface PlanPart {
  readonly text: string;
  readonly isFault: boolean;
  /** Its time in milliseconds, or its number among the steps. */
  readonly at: number;
  /** @param at undefined: the part is removed */
  movedTo(at: number | undefined): AnyPlan;
}

/** What the editor needs to know about one format of plans. */
export interface EditablePlan {
  /** The unit of {@link PlanPart.at}. */
  readonly unit: "step" | "ms";
  /** In order of {@link PlanPart.at}. */
  readonly parts: readonly PlanPart[];
  /** The faults that can be added, and their targets other than the names of members. */
  readonly additions: readonly string[];
  readonly roles: readonly string[];
  /** Where an event of the run lies among the parts. */
  placeOf(event: TraceEvent): number;
  /** Adds a fault right after `at`. @param text one of {@link additions} */
  withAddition(added: { readonly text: string; readonly member: string; readonly at: number }): AnyPlan;
}

export function editablePlanOf(run: ReplayedRun): EditablePlan {
  const { plan } = run.result;
  return isStepPlan(plan) ? editableSteps(plan, run) : editableTimeline(plan);
}

function editableSteps(plan: StepPlan, { stepTexts, trace }: ReplayedRun): EditablePlan {
  const additions = stepAdditions[plan.scope];
  const firstStepPosition = trace.find(({ planStep }) => planStep !== undefined)?.position ?? 0;
  return {
    unit: "step",
    parts: stepParts(plan, stepTexts),
    additions: Object.keys(additions),
    roles: [],
    // An event of the final checks lies behind the last step.
    placeOf: ({ planStep, position }) => planStep ?? (position < firstStepPosition ? 0 : plan.steps.length),
    withAddition: ({ text, member, at }) => {
      const step = additions[text]?.(member);
      return step === undefined ? plan : { ...plan, steps: plan.steps.toSpliced(at, 0, step) };
    },
  };
}

const editableTimeline = (plan: Plan): EditablePlan => ({
  unit: "ms",
  parts: timedParts(plan).sort((a, b) => a.at - b.at),
  additions: Object.keys(clusterAdditions),
  roles: ["leader"],
  placeOf: ({ atMs = 0 }) => Math.floor(atMs),
  withAddition: ({ text, member, at }) => {
    const fault = clusterAdditions[text]?.(member);
    return fault === undefined ? plan : { ...plan, faults: inserted(plan.faults, { atMs: at + 1, fault }) };
  },
});

const stepParts = (plan: StepPlan, texts: readonly string[]): PlanPart[] =>
  plan.steps.map((step, position) => ({
    text: texts[position] ?? JSON.stringify(step),
    isFault: false,
    at: position + 1,
    movedTo: (at) => {
      const others = plan.steps.toSpliced(position, 1);
      return { ...plan, steps: at === undefined ? others : others.toSpliced(Math.max(0, at - 1), 0, step) };
    },
  }));

function timedParts(plan: Plan): PlanPart[] {
  const { faults, clients, watches } = plan;
  return [
    ...faults.map((planned) => ({
      text: faultText(planned.fault),
      isFault: true,
      at: planned.atMs,
      movedTo: (at?: number) => ({ ...plan, faults: moved(faults, planned, at) }),
    })),
    ...clients.flatMap((client, position) =>
      client.calls.map((call) => ({
        text: `client ${client.client}: ${plannedOperationText(call.operation)}`,
        isFault: false,
        at: call.atMs,
        movedTo: (at?: number) => ({
          ...plan,
          clients: clients.with(position, { ...client, calls: moved(client.calls, call, at) }),
        }),
      })),
    ),
    ...watches.map((watch) => ({
      text: `watcher ${watch.client}: watch ${quoteKey(watch.key)}`,
      isFault: false,
      at: watch.atMs,
      movedTo: (at?: number) => ({ ...plan, watches: moved(watches, watch, at) }),
    })),
  ];
}

function moved<Item extends { readonly atMs: number }>(items: readonly Item[], item: Item, atMs?: number): Item[] {
  const others = items.filter((other) => other !== item);
  return atMs === undefined ? others : inserted(others, { ...item, atMs });
}

const inserted = <Item extends { readonly atMs: number }>(items: readonly Item[], item: Item): Item[] =>
  [...items, item].sort((a, b) => a.atMs - b.atMs);

/** "kill leader, powerLoss". */
function faultText({ fault, ...fields }: Fault): string {
  const words = Object.entries(fields).flatMap(([name, value]: [string, unknown]) => {
    if (typeof value === "boolean") return value ? name : [];
    const text = typeof value === "string" ? value : JSON.stringify(value);
    return name === "target" ? text : `${name} ${text}`;
  });
  return `${fault} ${words.join(", ")}`.trim();
}

/** By the text of its choice: makes the fault or step for a member. */
type Additions<Added> = { readonly [text: string]: (member: string) => Added };

const clusterAdditions: Additions<Fault> = {
  "cut off": (target) => ({ fault: "isolate", target }),
  crash: (target) => ({ fault: "kill", target, powerLoss: false }),
  "lose power": (target) => ({ fault: "kill", target, powerLoss: true }),
  pause: (target) => ({ fault: "pause", target }),
  "slow down the disk": (target) => ({ fault: "slowDisk", target, byMs: 200 }),
  restart: (target) => ({ fault: "restart", target }),
  resume: (target) => ({ fault: "resume", target }),
  "heal all links": () => ({ fault: "healNetwork" }),
};

const stepAdditions: { readonly [Scope in SmallScopeName]: Additions<object> } = {
  raft: {
    "cut off": (member) => ({ step: "partition", members: [member] }),
    "lose power": (member) => ({ step: "crash", member, seed: 0 }),
    restart: (member) => ({ step: "start", member }),
    "heal all links": () => ({ step: "heal" }),
    "let ten ticks pass": () => ({ step: "run", ticks: 10 }),
  },
  store: {
    "crash and restart": (member) => ({ step: "crash", member }),
    "cut off": (member) => ({ step: "pace", member, pace: "cutOff" }),
    reconnect: (member) => ({ step: "pace", member, pace: "fast" }),
    "become leader": (member) => ({ step: "lead", member }),
  },
  server: {
    "cut off": (target) => ({ step: "fault", fault: { fault: "isolate", target } }),
    "lose power": (target) => ({ step: "fault", fault: { fault: "kill", target, powerLoss: true } }),
    restart: (target) => ({ step: "fault", fault: { fault: "restart", target } }),
    "heal all links": () => ({ step: "fault", fault: { fault: "healNetwork" } }),
    "let a second pass": () => ({ step: "wait", ms: 1_000 }),
  },
};
