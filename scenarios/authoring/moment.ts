/*
 * The function `at` as users get it. Their files run without a check of types. So `kill("n1", { powerLoss: true })`
 * would otherwise test a plain kill, and hold.
 */
import { type Moment, at as uncheckedAt } from "../plan/timeline.ts";

/** The `length` of a function does not count its optional parameters. */
const argumentsMax: { readonly [method: string]: number } = {
  partition: Number.POSITIVE_INFINITY,
  dropClient: 2,
  failFile: 2,
  failpoint: 2,
  lagConnections: 2,
};

/** A time in milliseconds after the start of the run, rounded down. */
export function at(ms: number): Moment {
  const moment = uncheckedAt(ms);
  const checked = Object.entries(moment).map(([name, method]) => [
    name,
    (...values: readonly unknown[]) => {
      const max = argumentsMax[name] ?? method.length;
      // `names.map(at(0).kill)` also passes the position and the list.
      if (values.length <= max || Array.isArray(values[2])) return Reflect.apply(method, undefined, values);
      const hint = name.startsWith("kill") ? "; a power loss is powerLoss(target) or powerLossOfAll()" : "";
      throw new Error(`at(${ms}).${name} gets ${values.length} arguments, but takes ${max}: remove the others${hint}`);
    },
  ]);
  return { ...moment, ...Object.fromEntries(checked) };
}
