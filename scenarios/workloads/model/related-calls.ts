/*
 * Selects the calls that explain a wrong output of a model. It follows the values in which the received and the expected
 * output differ back through the longest legal order, and also the states in which each output was right.
 */
import { cutJson } from "../json.ts";
import {
  asPossible,
  lastPeriodOf,
  overlapRemark,
  type RelatedCall,
  relatedCallsOf,
  withOverlap,
} from "../wrong-answer.ts";
import { type Order, unlessRefused, type WrongOutput } from "./expected-outputs.ts";
import type { Model, ModelCall } from "./rules.ts";

const relatedMax = 10;
const valuesMax = 2;
const neighboursMax = 4;

type Found = readonly [call: ModelCall | undefined, remark?: string];

/** The most important ones come first. */
export function relatedCallsIn(
  { placements, state }: Order,
  { call: wrong, expected }: WrongOutput,
  all: readonly ModelCall[],
  model: Model,
): RelatedCall[] {
  const order = placements.map(({ call }) => call);
  const states = [...placements.map(({ before }) => before), state];
  const periodOfValue = (value: string) =>
    lastPeriodOf(order, states, (it) => it.includes(value) && valuesIn(it).includes(value));
  const periodOfOutput = (output: unknown) =>
    lastPeriodOf(order, states, (it) => unlessRefused(() => model.allows(it, { ...wrong, output })) === true);
  const { extra, missing } = differingValues(wrong.output, expected.length > 0 ? expected[0] : JSON.parse(state));
  const ofExtra = extra.flatMap((value): Found[] => {
    const { began, ended } = periodOfValue(value) ?? {};
    return [
      [began, sourceRemark(began, value, `the received ${cutJson(value)}`)],
      [ended, `after which the model no longer has ${cutJson(value)}`],
    ];
  });
  const ofMissing = missing.map((value): Found => {
    const { began } = periodOfValue(value) ?? {};
    const name = expected.length > 0 ? `the expected ${cutJson(value)}` : cutJson(value);
    return [began, sourceRemark(began, value, name)];
  });
  const ofInput = valuesIn(JSON.stringify(wrong.input ?? null))
    .filter((value) => valuesIn(state).includes(value))
    .slice(0, 1)
    .map((value): Found => [periodOfValue(value)?.began, `the source of the input ${cutJson(value)}`]);
  const unlessFound = (found: readonly Found[], more: () => Found[]) => (found.some(([call]) => call) ? [] : more());
  const sources = [
    ...ofExtra,
    ...ofMissing,
    ...unlessFound(ofExtra, () => {
      const { began, ended } = periodOfOutput(wrong.output) ?? {};
      return [
        [began, "after which the received output was right"],
        [ended, "after which the received output is wrong"],
      ];
    }),
    ...unlessFound(ofMissing, () =>
      expected.slice(0, 1).map((it) => [periodOfOutput(it)?.began, "after which the expected output is right"]),
    ),
    ...ofInput,
  ].filter(([call]) => call !== undefined && call !== wrong);
  const lastRead = model.isRead(wrong)
    ? order.findLast(({ name, ret = Infinity }) => name === wrong.name && ret < wrong.call)
    : undefined;
  const writes = all.filter((it) => it !== wrong && !model.isRead(it) && it.call < (wrong.ret ?? 0));
  const named = sources.flatMap(([call]) => call ?? []);
  const told = sources.map(([call, remark = ""]): Found => {
    const stated = call?.ret === undefined ? asPossible(remark) : remark;
    return [call, call && overlap(call, wrong) ? withOverlap(stated) : stated];
  });
  return relatedCallsOf([
    ...told,
    [lastRead, "the last answer that some order allows"],
    ...neighboursOf(wrong, named, writes),
  ]).slice(0, relatedMax);
}

/** A call is not the source of a value that the model has computed, such as a sum. */
function sourceRemark(call: ModelCall | undefined, value: string, name: string): string {
  const isCarried = valuesIn(JSON.stringify([call?.input, call?.output])).includes(value);
  return `${isCarried ? "the source of" : "after which the model has"} ${name}`;
}

const overlap = (it: ModelCall, other: ModelCall): boolean =>
  it.call < (other.ret ?? other.call) && other.call < (it.ret ?? it.call + 1);

/** The writes that overlap the evidence. If only a few others lie between its calls, also those. */
function neighboursOf(wrong: ModelCall, sources: readonly ModelCall[], writes: readonly ModelCall[]): Found[] {
  const others = writes.filter((it) => !sources.includes(it));
  const overlapping = [wrong, ...sources].flatMap((call) =>
    others
      .filter((it) => overlap(it, call))
      .map((it): Found => [it, call === wrong ? overlapRemark : `which overlaps call ${call.id}`]),
  );
  const first = Math.min(wrong.call, ...sources.map(({ call }) => call));
  const between = others.filter(({ call }) => call > first);
  if (between.length > neighboursMax) return overlapping.slice(0, neighboursMax - 1);
  return [...overlapping, ...between.map((it): Found => [it])];
}

/** The numbers, strings and names of fields in a JSON text, each as JSON. A string of digits counts as its number. */
export const valuesIn = (json: string): string[] =>
  Array.from(json.matchAll(/"(\d+)"|"(?:[^"\\]|\\.)*"|-?\d[\d.e+-]*/g), ([whole, digits]) => digits ?? whole);

/** The first values that one output has more often than the other. If they have the same ones, the first that differ in place. */
export function differingValues(received: unknown, expected: unknown) {
  const [own = [], right = []] = [received, expected].map((it) => valuesIn(JSON.stringify(it ?? null)));
  const surplusOf = (values: readonly string[], others: readonly string[]): string[] => {
    const copies = Map.groupBy(others, (value) => value);
    return [...new Set(values.filter((value) => copies.get(value)?.pop() === undefined))].slice(0, valuesMax);
  };
  const [extra, missing] = [surplusOf(own, right), surplusOf(right, own)];
  const at = own.findIndex((value, position) => value !== right[position]);
  if (extra.length + missing.length > 0 || at < 0) return { extra, missing };
  return { extra: own.slice(at, at + 1), missing: right.slice(at, at + 1) };
}
