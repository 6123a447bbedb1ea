/*
 * Conditions of the user's own that must hold after the healing. Each is a function that all nodes must answer alike, and
 * not with a falsy value. The final reads ask the nodes again until they do, or until their time is over.
 */

import { counted } from "../../../core/text.ts";
import { groupMap } from "../../grouping.ts";
import { someOf } from "../../random-values.ts";
import { aFunction, name, namedOf, objectOf, wholeNumber } from "../../shape.ts";
import { anyJson, differenceText, jsonOf, jsonText, shownJson } from "../json.ts";
import type { Anomaly, Awaitable, Calls, Judgement, Offer, StoreWorkload } from "../workload.ts";

/** It has the type of a method, so that a file with any client is also a file with an unknown one. */
type Condition<Client, Node, Nodes> = { ask(client: Client, node: Node, nodes: Nodes): Awaitable<unknown> }["ask"];

export interface ConditionFile<Client, Node, Nodes> {
  /** After the healing, each of these must soon return the same JSON at all nodes, and not a falsy value. */
  readonly afterHealing?: { readonly [name: string]: Condition<Client, Node, Nodes> };
}

type ConditionOffer = Offer & {
  readonly conditions?: readonly string[];
};

export interface ConditionRequest {
  readonly op: "observe";
  readonly condition: string;
  /** Tells the series of final reads apart. Each must end in agreement, because a restart between two can cure a node. */
  readonly series?: number;
}
export interface ConditionAnswer {
  readonly op: "observe";
  readonly value: unknown;
}

export const conditionFunctions = { afterHealing: { checked: observedOf, takes: "nodes" } } as const;

export const conditions = {
  name: "conditions",
  writers: ["afterHealing"],
  onlyObserves: true,
  needs: "afterHealing",
  promises: [],
  fields: { afterHealing: namedOf(aFunction) },
  expand: ({ afterHealing: own }: ConditionFile<unknown, unknown, unknown>) =>
    own === undefined
      ? {}
      : {
          afterHealing: (client: unknown, node: unknown, nodes: unknown, condition: string) =>
            own[condition]?.(client, node, nodes),
          conditions: Object.keys(own),
        },
  checksOf: () => ["conditions"],

  requestShapes: {
    observe: objectOf({ op: name, condition: name }, { series: wholeNumber({ min: 0, max: Number.MAX_SAFE_INTEGER }) }),
  },
  answerShapes: { observe: objectOf({ op: name, value: anyJson }) },
  plannerOf: (store: ConditionOffer, random) => () => ({
    op: "observe",
    condition: someOf(random, store.conditions ?? [], 1)[0] ?? "",
  }),
  misfitOf: ({ condition }, store: ConditionOffer) =>
    store.conditions?.includes(condition) ? undefined : `afterHealing has no condition "${condition}"`,
  invocationOf: ({ condition }) => ({
    method: "afterHealing",
    args: [condition],
    answerOf: (value) => ({ op: "observe", value }),
  }),
  rewritesOf: () => [],
  probesOf: (_key, store: ConditionOffer) => ({
    ...{ keys: [], writes: [], rewrites: [] },
    reads: (store.conditions ?? []).map((condition) => ({ method: "afterHealing", args: [condition] })),
  }),

  finalReadsOf: ({ calls }, store: ConditionOffer) =>
    (store.conditions ?? []).map((condition) => {
      /** The first answer of the current round. */
      let expected: string | undefined;
      const awaited = ({ value }: ConditionAnswer) => {
        expected ??= jsonText(value);
        if (value && jsonText(value) === expected) return undefined;
        expected = undefined;
        return "agreement" as const;
      };
      return { request: { op: "observe", condition, series: calls.length }, awaited, isOfEachNode: true };
    }),
  check: checkConditions,

  writes: () => false,
  requestText: ({ condition }) => `observe ${condition}`,
  answerText: ({ value }) => shownJson(value),
  texts: {
    meaning:
      "Soon after all faults have ended, each condition of the store file returns the same truthy value at all nodes.",
    lack: "no condition was answered with true, or by two nodes",
    reads: "observations",
    writes: "observations",
  },
  harms: { "condition-false": "a condition does not hold after healing", "nodes-disagree": "members disagree" },
} as const satisfies StoreWorkload<ConditionRequest, ConditionAnswer, keyof typeof conditionFunctions>;

function observedOf(result: unknown): unknown {
  if (result === undefined)
    throw new TypeError("it returned nothing; return what all nodes must agree on, or true or false");
  return jsonOf(result);
}

/**
 * A disagreement at a checkpoint is a violation even if the nodes agree in the end. A run without final reads is exempt,
 * because it may have ended before the time limit of a checkpoint.
 */
function checkConditions({ calls, finalAt }: Calls<ConditionRequest, ConditionAnswer>): Judgement {
  const final = calls.filter(({ call }) => call >= finalAt);
  const atEnd = compareAnswers(final);
  if (final.length === 0 || atEnd.anomalies.length > 0) return atEnd;
  return compareAnswers(calls.filter(({ call, request }) => call >= finalAt || request.series !== undefined));
}

/** Compares the last answers of the nodes in each series. The final reads report a node that gives none. */
function compareAnswers(calls: Calls<ConditionRequest, ConditionAnswer>["calls"]): Judgement {
  const answered = calls.flatMap((call) => (call.answer === undefined ? [] : { call, value: call.answer.value }));
  const bySeries = groupMap(answered, ({ call: { request } }) => `${request.series} ${request.condition}`);
  let judged = 0;
  const anomalies = [...bySeries.values()].flatMap((series): Anomaly[] => {
    const lastByMember = new Map(series.map((it) => [it.call.member, it]));
    const answers = [...lastByMember.values()];
    const [first] = answers;
    const condition = first?.call.request.condition ?? "";
    const denied = answers.find(({ value }) => !value);
    const other = answers.find(({ value }) => jsonText(value) !== jsonText(first?.value));
    if (denied !== undefined || answers.length > 1 || first?.value === true) judged++;
    const shown = denied ? [denied] : first && other ? [first, other] : [];
    const [one, two] = shown.map(({ call, value }) => ({ name: call.member, value }));
    if (one === undefined) return [];
    const finding = two ? `differs: ${differenceText(one, two)}` : `is ${shownJson(one.value)} at ${one.name}`;
    const text = `at the end of the time limit after healing, "${condition}" ${finding}`;
    const rule = denied ? "condition-false" : "nodes-disagree";
    return [{ rule, text, calls: shown.map(({ call }) => call.id), place: condition }];
  });
  return {
    anomalies,
    judged,
    detail: `the nodes agree in ${counted(judged, "test")} of a condition after the healing`,
  };
}
