/*
 * The function `at` as users get it. Their files run without a check of types. So `kill("n1", { powerLoss: true })`
 * would otherwise test a plain kill, and hold. An error shows a valid call of the same method.
 */
import { type Moment, at as uncheckedAt } from "../../plan/faults/timeline.ts";
import { describeValue, isRecord } from "../../shape.ts";

type Examples = { readonly [Method in keyof Moment]: Readonly<Parameters<Moment[Method]>> };
type WithMoreThanTarget = {
  [Method in keyof Moment]: Examples[Method] extends readonly [string?] ? never : Method;
}[keyof Moment];

/** Valid arguments of each method that takes more than a target. They include the optional ones. */
const examples: Partial<Examples> & Pick<Examples, WithMoreThanTarget> = {
  cutOneWay: [{ from: "n2", to: "n3" }],
  partition: [["n1"], ["n2", "n3"]],
  links: [{ minDelayMs: 10, maxDelayMs: 50, lossPpm: 0, duplicatePpm: 0, reorderPpm: 0 }],
  copyDisk: ["n1", "old"],
  restoreDisk: ["old"],
  rollBackDisk: ["old"],
  clockJump: ["n1", 5_000],
  wrongClock: ["n1", 3_600_000],
  clockDrift: ["n1", 10_000],
  slowDisk: ["n1", 200],
  failSync: ["n1", { persistent: false }],
  changeMembers: [{ add: ["n4"], remove: ["n1"] }],
  interrupt: [{ after: "voteAnswered", by: "kill" }],
  changeRelease: ["n1", "3.6.0"],
  enableDowngrade: ["3.6.0"],
  shutDown: ["n1", { withinMs: 5_000 }],
  slowFile: ["n1", { byMs: 200 }],
  failFile: ["n1", { error: "ENOSPC" }],
  slowLinks: ["n1", { delayMs: 200 }],
  delayLink: [{ from: "n2", to: "n3", delayMs: 200 }],
  silenceConnections: ["n1", { connection: 0 }],
  lateFileCalls: ["n1", { byMs: 20 }],
  breakConnection: [{ from: "client", to: "n1", point: "reply" }],
  loseMessage: [{ from: "n1", to: "n2" }],
  delayMessage: [{ from: "n1", to: "n2", byMs: 500 }],
  repeatMessage: [{ from: "client", to: "n1", byMs: 500 }],
  lagConnections: ["n1", { percent: 50 }],
  stall: ["n1", { byMs: 200 }],
  failpoint: ["n1", { action: "sleep" }],
  damageDisk: ["n1", { how: "flippedBit" }],
  operation: ["n1", "snapshot"],
  dropClient: ["n1", { count: 1 }],
};
const examplesByName = new Map<string, readonly unknown[]>(Object.entries(examples));

/** A time in milliseconds after the start of the run, rounded down. */
export function at(ms: number): Moment {
  const moment = uncheckedAt(ms);
  const checked = Object.entries(moment).map(([name, method]) => [
    name,
    (...values: readonly unknown[]) => {
      const example = examplesByName.get(name) ?? ["n1"].slice(0, method.length);
      const problem = name === "partition" ? problemOfGroups(values) : problemOf(values, example);
      if (problem === undefined) return Reflect.apply(method, undefined, values);
      const isOfKill = name.startsWith("kill") && values.length > example.length;
      const hint = isOfKill ? "; a power loss is powerLoss(target) or powerLossOfAll()" : "";
      const call = `at(${ms}).${name}`;
      throw new Error(`${call} ${problem}; write, for example, ${call}(${example.map(sourceOf).join(", ")})${hint}`);
    },
  ]);
  return { ...moment, ...Object.fromEntries(checked) };
}

/** The fields of an object are validated later, as a part of the plan. */
function problemOf(values: readonly unknown[], example: readonly unknown[]): string | undefined {
  // `names.map(at(0).kill)` also passes the position and the list.
  if (Array.isArray(values[2])) return undefined;
  if (values.length > example.length)
    return `gets ${values.length} argument${values.length === 1 ? "" : "s"}, but takes ${example.length}`;
  const position = example.findIndex((valid, at) =>
    isRecord(valid)
      ? !isRecord(values[at]) && (at === 0 || values[at] !== undefined)
      : typeof values[at] !== typeof valid,
  );
  return position < 0 ? undefined : `gets ${describeValue(values[position])} as argument ${position + 1}`;
}

const problemOfGroups = (groups: readonly unknown[]): string | undefined =>
  groups.every((group) => Array.isArray(group) && group.every((name) => typeof name === "string"))
    ? undefined
    : "takes one list of names or roles for each group";

function sourceOf(value: unknown): string {
  if (Array.isArray(value)) return `[${value.map(sourceOf).join(", ")}]`;
  if (!isRecord(value)) return JSON.stringify(value);
  const fields = Object.entries(value).map(([field, inner]) => `${field}: ${sourceOf(inner)}`);
  return `{ ${fields.join(", ")} }`;
}
