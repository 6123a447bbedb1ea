/*
 * Puts the verdict of a search into words.
 */
import { cutJson, differenceText, jsonText, shownJson, shownTogether } from "../json.ts";
import { looksAlike } from "../texts.ts";
import type { Anomaly, Call } from "../workload.ts";
import { oneOfText, type RelatedCall } from "../wrong-answer.ts";
import type { InvokeRequest } from "./earlier-outputs.ts";
import { differingValues, valuesIn } from "./related-calls.ts";
import type { ModelVerdict } from "./search.ts";

export type Invocation = Call<InvokeRequest, { readonly output: unknown }>;

const unknownOutputs = ", which is not known, because the model only accepts or rejects outputs";

/** @param calls those of all keys, also the failed ones */
export function anomalyOf(verdict: ModelVerdict & { verdict: "violated" }, calls: readonly Invocation[]): Anomaly {
  const { last, state, rejected, interval, expected = [], related = [] } = verdict;
  const call = calls.find(({ id }) => id === rejected);
  const output = call?.answer?.output;
  const [received = "", ...others] = shownTogether([
    jsonText(output),
    ...(expected.length > 0 ? expected.map((it) => jsonText(it)) : [state]),
  ]);
  const earlier = calls.filter((it) => call === undefined || it.call < call.ret);
  const all = [...related, ...soleSourcesOf(differingValues(output, expected[0]).extra, earlier)].filter(
    (it, at, found) => it.call !== rejected && found.findIndex((other) => other.call === it.call) === at,
  );
  const difference =
    expected.length === 1 && looksAlike(shownJson(output), shownJson(expected[0]))
      ? `; ${differenceText({ name: "the output", value: output }, { name: "the expected one", value: expected[0] })}`
      : "";
  const when = interval === undefined ? "" : ` between the times ${interval.join(" and ")}`;
  return {
    rule: "model-rejects",
    text: `${call?.text()} returns ${shownJson(output)}${when}, which no order of the calls allows${difference}`,
    calls: [...last, rejected],
    wrongAnswer: {
      call: rejected,
      expected:
        expected.length > 0
          ? oneOfText(others)
          : `another output${verdict.expected ? unknownOutputs : ""}; the state of the model is ${others[0]}`,
      received,
      related: all,
    },
  };
}

/** A search sees neither failed calls nor other keys, but a wrong value can come from there. */
function soleSourcesOf(values: readonly string[], calls: readonly Invocation[]): RelatedCall[] {
  return values.flatMap((value) => {
    const [source, other] = calls.filter(({ request }) =>
      valuesIn(JSON.stringify(request.input ?? null)).includes(value),
    );
    return source && !other ? { call: source.id, remark: `the only call so far with the input ${cutJson(value)}` } : [];
  });
}
