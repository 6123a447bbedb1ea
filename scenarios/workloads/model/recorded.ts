/*
 * Checks the calls of a recorded history against a user's model.
 */

import { aFunction, namedOf, objectOf, type Shape, trueOrFalse } from "../../shape.ts";
import { anyJson } from "../json.ts";
import type { Call, Calls, Judgement } from "../workload.ts";
import { type ModelAnswer, type ModelRequest, searchesOf, model as workload } from "./model.ts";
import { mayChangeState, namesWithNext, type Rule, ruleFields } from "./rules.ts";
import { searchKeys } from "./search.ts";

/** The field `model` of a store file. Its calls need no `run`, `inputs` or `inputFrom` here. */
export interface HistoryModel<State = unknown> {
  readonly initial: State;
  readonly calls: {
    readonly [name: string]: Rule<NoInfer<State>> & {
      readonly run?: unknown;
      readonly inputs?: unknown;
      readonly inputFrom?: unknown;
    };
  };
  /** True: all keys stand for one object. */
  readonly single?: boolean;
}

/** Validates a `HistoryModel`. */
export const historyModelShape: Shape = objectOf(
  {
    initial: anyJson,
    calls: namedOf(objectOf({}, { run: aFunction, ...ruleFields })),
  },
  { single: trueOrFalse },
);

/** A step of a model costs as much as so many steps of the other checks. */
const stepCost = 8;
const searchBytesMax = 256 * 2 ** 20;

type ModelCall = Call<ModelRequest, ModelAnswer>;

/**
 * Does what a run does at its end. It ignores the verdicts that a run has recorded with its own model.
 *
 * @param steps for all keys together
 * @param isOver true ends the search
 * @throws TypeError for a mistake in the model, or a call that it lacks
 */
export function checkRecorded(
  history: Calls<ModelRequest, ModelAnswer>,
  model: HistoryModel,
  steps: number,
  isOver?: () => boolean,
): Judgement {
  const calls = history.calls.flatMap((call): ModelCall[] => {
    const { request, id } = call;
    if (request.op !== "invoke") return [];
    if (!Object.hasOwn(model.calls, request.name)) {
      const names = Object.keys(model.calls).join(", ");
      throw new TypeError(
        `call ${id} is ${JSON.stringify(request.name)}, but model.calls has only ${names}; add it there`,
      );
    }
    const writes = mayChangeState(model.calls[request.name]);
    const { unchecked: _, ...checked } = request;
    return [{ ...call, request: { ...checked, writes, key: model.single ? "" : request.key } }];
  });
  const limits = { steps: steps / stepCost, bytes: searchBytesMax, isOver };
  const timed = new Set(namesWithNext(model.calls));
  const verdicts = searchKeys(model.initial, model.calls, searchesOf({ ...history, calls }, timed), limits);
  const searches = Array.from(verdicts, ([request, verdict]): ModelCall => {
    const answer = { op: request.op, ...verdict };
    return { id: -1, member: "", request, answer, outcome: "ok", error: "", call: 0, ret: 0, text: () => "" };
  });
  return workload.check({ ...history, calls: [...calls, ...searches] });
}
