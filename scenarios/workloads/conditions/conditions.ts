/*
 * Conditions of the user's own that must hold after the healing. Each is a function that all nodes must answer alike, and
 * not with a falsy value. The final reads ask the nodes again until they do, or until their time is over.
 */

import { counted } from "../../../core/text.ts";
import { someOf } from "../../random-values.ts";
import { aFunction, name, namedOf, objectOf, trueOrFalse, wholeNumber } from "../../shape.ts";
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
  readonly nodes?: number;
};

export interface ConditionRequest {
  readonly op: "observe";
  readonly condition: string;
  /** Tells the series of final reads apart. Each must end in agreement, because a restart between two can cure a node. */
  readonly series?: number;
  /** The store has edits. They may leave an empty text or a sum of 0, so only false and null deny the condition. */
  readonly ofEdits?: true;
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
  problemOf: ({ hasEdits, nodes }: ConditionOffer) =>
    hasEdits && nodes === 1
      ? "store.model.calls: no call has allows, and one node always agrees with itself, so no check could fail; add nodes, or give one call allows"
      : undefined,
  checksOf: () => ["conditions"],

  requestShapes: {
    observe: objectOf(
      { op: name, condition: name },
      { series: wholeNumber({ min: 0, max: Number.MAX_SAFE_INTEGER }), ofEdits: trueOrFalse },
    ),
  },
  answerShapes: { observe: objectOf({ op: name, value: anyJson }) },
  plannerOf: (store: ConditionOffer, random) => () =>
    observationOf(someOf(random, store.conditions ?? [], 1)[0] ?? "", store),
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
      const request = { ...observationOf(condition, store), series: calls.length };
      const awaited = ({ value }: ConditionAnswer) => {
        expected ??= jsonText(value);
        if (!denies(request, value) && jsonText(value) === expected) return undefined;
        expected = undefined;
        return "agreement" as const;
      };
      return { request, awaited, isOfEachNode: true };
    }),
  missingEffectOf: (history, { hasEdits }) => (hasEdits && !showsChange(history) ? withoutChange : undefined),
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

const observationOf = (condition: string, { hasEdits }: Offer): ConditionRequest => ({
  op: "observe",
  condition,
  ...(hasEdits && { ofEdits: true }),
});

const denies = ({ ofEdits }: ConditionRequest, value: unknown): boolean =>
  ofEdits ? value === false || value === null : !value;

const withoutChange =
  "in the run without faults no edit changed what afterHealing returns, so the replicas could not differ; correct model.calls, or let a condition return the content that they edit";

/** Whether a node has returned two different contents for one condition. */
function showsChange({ calls }: Calls<ConditionRequest, ConditionAnswer>): boolean {
  const contents = calls.filter(({ request, answer }) => answer !== undefined && !denies(request, answer.value));
  return [...Map.groupBy(contents, ({ member, request }) => `${member} ${request.condition}`).values()].some(
    (answers) => new Set(answers.map(({ answer }) => jsonText(answer?.value))).size > 1,
  );
}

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
  const bySeries = Map.groupBy(answered, ({ call: { request } }) => `${request.series} ${request.condition}`);
  let judged = 0;
  const anomalies = [...bySeries.values()].flatMap((series): Anomaly[] => {
    const lastByMember = new Map(series.map((it) => [it.call.member, it]));
    const answers = [...lastByMember.values()];
    const [first] = answers;
    const condition = first?.call.request.condition ?? "";
    const denied = answers.find(({ call, value }) => denies(call.request, value));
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
