/*
 * A model of the user's own: calls that a store file defines, with what each does to a state. The calls of each key must
 * be linearizable.
 *
 * The model is code, which only the file's process has. So a run ends with one call of `checkModel` for each key. Its
 * answer is part of the history, and the check then needs no file.
 *
 * The calls of a model without `allows` are edits. Nothing checks their outputs, and `afterHealing` compares the replicas.
 */

import { counted } from "../../../core/text.ts";
import {
  aFunction,
  byTag,
  later,
  listOf,
  name,
  namedOf,
  objectOf,
  type Shape,
  satisfying,
  text,
  trueOrFalse,
  wholeNumber,
} from "../../shape.ts";
import { anyJson, jsonOf, shownJson } from "../json.ts";
import { quoteText } from "../texts.ts";
import type { Anomaly, Awaitable, Calls, Judgement, Offer, StoreWorkload } from "../workload.ts";
import { wayOf } from "../workload.ts";
import type { InvokeRequest, PlannedInvoke } from "./earlier-outputs.ts";
import { type CallFacts, callPlanner, editPlanner, multipliesStates } from "./planner.ts";
import { anomalyOf, type Invocation } from "./rejection.ts";
import { checksOutput, type ModelCall, mayChangeState, type Rule, ruleFields } from "./rules.ts";
import { type ModelVerdict, searchOrder } from "./search.ts";

interface CallOfModel<Client, State> extends Rule<State> {
  /** Makes the call, and returns its output as JSON. Each key is an object of its own, which begins in the initial state. */
  run(client: Client, key: string, input: unknown): Awaitable<unknown>;
  /**
   * Each call gets one of these. Absent: a call with `step` or `next` gets a number that no other has, and a read gets
   * null. An edit gets a random integer below one million.
   */
  readonly inputs?: readonly unknown[];
  /**
   * The name of another call. The input is then a pair: the latest output other than null and false that this client has
   * got from that call, and the usual input. The call goes to the key of that output.
   */
  readonly inputFrom?: string;
}

export interface ModelFile<Client, State> {
  /**
   * Calls of your own, whose outputs must fit one order that respects real time. Calls that have only `run` are edits of
   * replicas, which `afterHealing` must compare.
   */
  readonly model?: {
    /** States are JSON. Edits need none. */
    readonly initial?: State;
    readonly calls: { readonly [name: string]: CallOfModel<Client, NoInfer<State>> };
    /** True: the store has only one such object, so the calls ignore their key. */
    readonly single?: boolean;
  };
}

/** The data of a model. */
type ModelOffer = Offer & {
  readonly modelCalls?: readonly CallFacts[];
  readonly hasSingleModel?: boolean;
};

export type ModelRequest =
  InvokeRequest | { readonly op: "checkModel"; readonly key: string; readonly calls: readonly ModelCall[] };
export type ModelAnswer =
  | { readonly op: "invoke"; readonly output: unknown; readonly writes: boolean }
  | ({ readonly op: "checkModel" } & ModelVerdict);
export type ModelHistory = Calls<ModelRequest, ModelAnswer>;

export const modelFunctions = {
  model: { checked: jsonOf },
  checkModel: { checked: (result: unknown) => result, takes: "no client" },
} as const;

const count = wholeNumber({ min: 0, max: Number.MAX_SAFE_INTEGER });
const op = name;
const from: Shape = later(() => objectOf({ name, input: anyJson, writes: trueOrFalse }, { from }));
const interval = listOf(satisfying(Number.isFinite, "is not a time", "write a number"));

export const model = {
  name: "model",
  writers: ["model"],
  needs: "model",
  needsContention: true,
  promises: [],
  fields: {
    model: objectOf(
      {
        calls: namedOf(objectOf({ run: aFunction }, ruleFields)),
      },
      { initial: anyJson, single: trueOrFalse },
    ),
  },
  expand({ model: own, afterHealing }: ModelFile<unknown, unknown> & { readonly afterHealing?: object }) {
    if (own === undefined) return {};
    const calls = Object.entries(own.calls);
    const empty = calls.find(([, { inputs }]) => inputs?.length === 0);
    if (empty) throw new Error(`store.model.calls.${empty[0]}.inputs: it is empty; add an input, or remove it`);
    for (const [call] of calls) requireSource(own.calls, [call]);
    const hasSteps = calls.some(([, rule]) => mayChangeState(rule));
    const hasEdits = calls.every(([, rule]) => !checksOutput(rule));
    if (!hasSteps && (!hasEdits || calls.length === 0))
      throw new Error("store.model.calls: no call changes the state; give one a step");
    if (hasEdits && afterHealing === undefined)
      throw new Error(
        "store.model.calls: every output is right, so no check could fail; give one call allows, or compare the replicas in afterHealing",
      );
    if (!hasEdits && !("initial" in own)) throw new Error("store.model.initial: is missing; add the first state");
    return {
      model: (client: unknown, call: string, key: string, input: unknown) =>
        own.calls[call]?.run(client, key, jsonOf(input)),
      checkModel: (all: readonly ModelCall[]) => searchOrder(own.initial, own.calls, all),
      modelCalls: calls.map(([call, { inputs, inputFrom, next }]) => ({
        name: call,
        writes: mayChangeState(own.calls[call]) || !hasSteps,
        ...(inputs && { inputs: inputs.map(jsonOf) }),
        ...(inputFrom
          ? { inputFrom }
          : !hasEdits && multipliesStates(own.initial, own.calls, call, inputs?.map(jsonOf)) && { multiplies: true }),
        ...(next && { isTimed: true }),
      })),
      // Only the search for an order needs all calls of an object in the history, and so forbids probes.
      hasSingleModel: own.single === true && !hasEdits,
      ...(hasEdits && { hasEdits }),
    };
  },
  checksOf: ({ hasEdits }) => (hasEdits ? [] : ["model"]),

  requestShapes: {
    invoke: objectOf({ op, name, key: name, input: anyJson, writes: trueOrFalse }, { unchecked: trueOrFalse, from }),
    checkModel: objectOf({
      op,
      key: name,
      calls: listOf(
        objectOf({ id: count, name, input: anyJson, call: count }, { ret: count, output: anyJson, interval }),
      ),
    }),
  },
  answerShapes: {
    invoke: objectOf({ op, output: anyJson, writes: trueOrFalse }),
    checkModel: byTag("verdict", {
      holds: objectOf({ op, verdict: name, judged: count }),
      violated: objectOf(
        { op, verdict: name, last: listOf(count), state: text, rejected: count },
        { interval, expected: listOf(anyJson), related: listOf(objectOf({ call: count }, { remark: text })) },
      ),
      unknown: objectOf({ op, verdict: name }),
    }),
  },
  plannerOf({ modelCalls = [], hasSingleModel, hasEdits }: ModelOffer, random) {
    const callOf = hasEdits
      ? editPlanner(modelCalls, random)
      : callPlanner(modelCalls, hasSingleModel === true, random);
    return (slot) => ({ op: "invoke", ...callOf(slot), ...(hasEdits && { unchecked: true }) });
  },
  promised,
  misfitOf: (request, { modelCalls = [] }: ModelOffer) =>
    request.op === "invoke" ? misfitOf(request, modelCalls) : undefined,
  invocationOf: (request, keyOf) =>
    request.op === "invoke"
      ? {
          method: "model",
          args: [request.name, keyOf(request.key), request.input],
          answerOf: (output) => ({ op: "invoke", output, writes: request.writes }),
        }
      : {
          method: "checkModel",
          args: [request.calls],
          answerOf: (verdict: ModelVerdict) => ({ op: "checkModel", ...verdict }),
        },
  probesOf(prefix, { modelCalls = [], hasSingleModel }: ModelOffer) {
    const key = `${prefix}-model`;
    const probes = (writes: boolean) =>
      independentOf(modelCalls, writes).map(
        ({ name: call, inputs = [writes ? 0 : null] }) => ({ method: "model", args: [call, key, inputs[0]] }) as const,
      );
    // The history lacks the probes, so they must not change a single object.
    const writes = hasSingleModel ? [] : probes(true);
    return { keys: [key], reads: probes(false), writes, rewrites: writes };
  },

  /**
   * A call may fail in some states, such as a withdrawal from an empty account. So an old key must take only one of the
   * writes. A new key must take all of them in turn, as the key of the probes did before the run.
   */
  rewritesOf(request, { modelCalls = [], hasSingleModel }: ModelOffer) {
    const writes = independentOf(modelCalls, true);
    if (request.op !== "invoke" || !request.writes || hasSingleModel || writes.length === 0) return [];
    const callOf = (call: string, key: string, input: unknown) =>
      ({ method: "model", name: call, args: [call, key, input] }) as const;
    const all = wayOf((key) => writes.map(({ name: call, inputs = [0] }) => callOf(call, key, inputs[0])));
    const any = writes.flatMap(({ name: call, inputs = [0] }) =>
      inputs.map((input) => wayOf((key) => [callOf(call, key, input)])),
    );
    return [
      { name: "each call of the model", ways: [all] },
      { name: "a call of the model on old keys", key: request.key, ways: any },
    ];
  },
  finalReadsOf: (history, { modelCalls = [] }: ModelOffer) =>
    [...byKey(history).keys()].flatMap((key) =>
      independentOf(modelCalls, false).map(({ name: call, inputs = [null] }) => ({
        request: { op: "invoke", name: call, key, input: inputs[0], writes: false } as const,
      })),
    ),
  closingOf: (history, { modelCalls = [] }: ModelOffer) =>
    searchesOf(history, new Set(modelCalls.filter(({ isTimed }) => isTimed).map((call) => call.name))),
  missingEffectOf(history, { modelCalls = [], hasEdits }: ModelOffer) {
    const answered = new Set(
      history.calls.flatMap(({ request, answer }) => (answer && request.op === "invoke" ? request.name : [])),
    );
    const isDue = ({ inputFrom }: CallFacts): boolean => inputFrom === undefined || answered.has(inputFrom);
    const unanswered = modelCalls.find((call) => !answered.has(call.name) && isDue(call));
    if (unanswered) {
      const source = unanswered.inputFrom && `, or let ${unanswered.inputFrom} return more than null and false`;
      return `in the run without faults model.calls.${unanswered.name} never returned; correct its run${source ?? ""}`;
    }
    return hasEdits || checkModel(history).judged > 0
      ? undefined
      : "in the run without faults the model allowed each output in every state, so no check could fail; make allows depend on the state, and step change it. To demand only that replicas converge, remove allows, and compare them in afterHealing";
  },
  check: checkModel,

  writes: (item) => item.op === "invoke" && item.writes,
  requestText: (request) =>
    request.op === "invoke"
      ? `${request.name}(${request.input === null ? "" : shownJson(request.input)})${request.key && !request.unchecked ? ` on ${quoteText(request.key)}` : ""}`
      : `check the ${counted(request.calls.length, "call")} of ${quoteText(request.key)}`,
  answerText: (answer) => (answer.op === "invoke" ? shownJson(answer.output) : answer.verdict),
  texts: {
    meaning:
      "The results of the calls fit one order that respects real time, and that the model in the store file allows.",
    lack: "the model checked no output that it would reject in another state",
    reads: "reads of the model",
    writes: "writes of the model",
  },
  harms: { "model-rejects": "an output contradicts the model" },
} as const satisfies StoreWorkload<ModelRequest, ModelAnswer, keyof typeof modelFunctions>;

function promised(request: ModelRequest, { hasEdits }: Offer): ModelRequest {
  if (request.op !== "invoke") return request;
  const { unchecked: _, ...call } = request;
  return hasEdits ? { ...call, unchecked: true } : call;
}

/** @param chain a call, and then the sources that have been followed */
function requireSource(calls: { readonly [name: string]: { readonly inputFrom?: string } }, chain: readonly string[]) {
  const last = chain.at(-1) ?? "";
  const source = calls[last]?.inputFrom;
  if (source === undefined) return;
  const place = `store.model.calls.${last}.inputFrom`;
  if (!Object.hasOwn(calls, source))
    throw new Error(`${place}: the model has no call "${source}"; name one of ${Object.keys(calls).join(", ")}`);
  if (chain.includes(source))
    throw new Error(
      `${place}: "${source}" needs an output of "${last}", so no client could begin; remove one inputFrom`,
    );
  requireSource(calls, [...chain, source]);
}

function misfitOf({ name: call, from: source }: PlannedInvoke, modelCalls: readonly CallFacts[]): string | undefined {
  const facts = modelCalls.find((it) => it.name === call);
  if (facts === undefined) return `the model has no call "${call}"`;
  if (facts.inputFrom !== source?.name) return `the call "${call}" of the model has another inputFrom`;
  return source && misfitOf(source, modelCalls);
}

/** The writes or the reads that need no earlier output. Only the clients of a plan make the others. */
const independentOf = (calls: readonly CallFacts[], writes: boolean): CallFacts[] =>
  calls.filter((call) => call.writes === writes && call.inputFrom === undefined);

/** Returns one search for each key. @param timed the names of the calls that get their intervals */
export const searchesOf = (history: ModelHistory, timed: ReadonlySet<string>) =>
  Array.from(byKey(history, timed), ([key, calls]) => ({ op: "checkModel", key, calls }) as const);

/**
 * The checked calls that may have had an effect or have an output. An unknown outcome matters only if it precedes an
 * answer, so its interval ends with the last answer of its key.
 */
function byKey({ calls }: ModelHistory, timed: ReadonlySet<string> = new Set()): Map<string, ModelCall[]> {
  const keys = new Map<string, ModelCall[]>();
  const lastMs = new Map<string, number>();
  for (const { request, answer, retMs = Number.MAX_SAFE_INTEGER } of timed.size === 0 ? [] : calls)
    if (request.op === "invoke" && answer) lastMs.set(request.key, Math.max(retMs, lastMs.get(request.key) ?? retMs));
  for (const { id, request, answer, outcome, call, ret, callMs, retMs } of calls) {
    if (request.op !== "invoke" || request.unchecked) continue;
    if (outcome === "failed" || (outcome === "unknown" && !request.writes)) continue;
    const ofKey = keys.get(request.key) ?? [];
    keys.set(request.key, ofKey);
    const endMs = answer ? retMs : (lastMs.get(request.key) ?? callMs);
    const isTimed = timed.has(request.name) && callMs !== undefined && endMs !== undefined;
    ofKey.push({
      id,
      name: request.name,
      input: request.input,
      call,
      ...(answer?.op === "invoke" && { ret, output: answer.output }),
      ...(isTimed && { interval: [callMs, Math.max(callMs, endMs)] }),
    });
  }
  return keys;
}

function checkModel(history: ModelHistory): Judgement {
  const invocations = history.calls.filter((call): call is typeof call & Invocation => call.request.op === "invoke");
  const unchecked = new Set(byKey(history).keys());
  const anomalies: Anomaly[] = [];
  let judged = 0;
  for (const { request, answer } of history.calls) {
    if (answer?.op !== "checkModel" || answer.verdict === "unknown") continue;
    unchecked.delete(request.key);
    if (answer.verdict === "holds") judged += answer.judged;
    else anomalies.push(anomalyOf(answer, invocations));
  }
  const [open] = unchecked;
  if (open === undefined)
    return {
      anomalies,
      judged,
      detail: `${counted(judged, "output fits", "outputs fit")} one order of the calls of each key`,
    };
  const wasSearched = history.calls.some(({ request, answer }) => answer?.op === "checkModel" && request.key === open);
  const reason = wasSearched
    ? "their search reached its limit; an output may be wrong, or too many calls overlap; give each key an object of its own, or add a call that reads the whole state"
    : "the run ended before their search";
  const detail = `the calls of ${quoteText(open)} are not checked: ${reason}`;
  return { anomalies, judged, detail, isUndecided: true };
}
