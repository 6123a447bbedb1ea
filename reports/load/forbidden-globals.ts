/*
 * Replacements for the clocks and random numbers that a scenario file can name. Each throws when it is used, because the
 * seed must determine the plan. They shadow the globals in the file only. They detect mistakes and are not a sandbox.
 *
 * Packages such as seedrandom use them while they load, which the user cannot change. Those calls get fixed values.
 */

const useRandom = "use the random stream that the scenario's functions receive: ({ random }) => random.below(100)";
const usePlanTime = "use times from the start of the run: at(2_000)";

const refuse = (name: string, remedy: string) => (): never => {
  throw new Error(`the scenario calls ${name}, so a seed would not repeat its run; ${remedy}`);
};

const replacing = <Target extends object>(target: Target, name: string, value: unknown): Target =>
  new Proxy(target, { get: (real, key) => (key === name ? value : Reflect.get(real, key)) });

/** Makes a file of a package report the start and the end of its loading. All lines keep their numbers. */
export function withLoadingMarks(source: string): string {
  // A directive counts only before the first statement.
  const directive = /^["']use strict["']/m.test(source) ? '"use strict";' : "";
  return `${directive}$faultlineLoading(1);${source.replace(/^#!/, "//")}\n;$faultlineLoading(-1);`;
}

/** Returns the variables for one evaluation of a file. */
export function forbiddenGlobals(): { readonly [name: string]: unknown } {
  let [loadingFiles, fraction] = [0, 0];
  const whileLoading =
    <Value>(fixed: () => Value, name: string, remedy: string) =>
    (): Value =>
      loadingFiles > 0 ? fixed() : refuse(name, remedy)();
  // A package may wait for two different values.
  const nextFraction = (): number => {
    fraction = (fraction + Math.SQRT1_2) % 1;
    return fraction;
  };
  const clock = (name: string) => whileLoading(() => 0, name, usePlanTime);
  return {
    $faultlineLoading: (files: number): void => {
      loadingFiles += files;
    },
    Math: replacing(Math, "random", whileLoading(nextFraction, "Math.random", useRandom)),
    Date: new Proxy(replacing(Date, "now", clock("Date.now")), {
      apply: refuse("Date()", usePlanTime),
      construct: (_date, args) => Reflect.construct(Date, args.length > 0 ? args : [clock("new Date()")()]),
    }),
    performance: { now: clock("performance.now") },
    crypto: {
      randomUUID: refuse("crypto.randomUUID", useRandom),
      getRandomValues: refuse("crypto.getRandomValues", useRandom),
    },
  };
}
