/*
 * Replacements for the clocks and random numbers that a scenario file can name. Each throws when it is used, because the
 * seed must determine the plan. They shadow the globals in the file only. They detect mistakes and are not a sandbox.
 */

const useRandom = "use the random stream that the scenario's functions receive: ({ random }) => random.below(100)";
const usePlanTime = "use times from the start of the run: at(2_000)";

const refuse = (name: string, remedy: string) => (): never => {
  throw new Error(`the scenario calls ${name}, so a seed would not repeat its run; ${remedy}`);
};

const replacing = <Target extends object>(target: Target, name: string, value: unknown): Target =>
  new Proxy(target, { get: (real, key) => (key === name ? value : Reflect.get(real, key)) });

export const forbiddenGlobals: { readonly [name: string]: unknown } = {
  Math: replacing(Math, "random", refuse("Math.random", useRandom)),
  Date: new Proxy(replacing(Date, "now", refuse("Date.now", usePlanTime)), {
    apply: refuse("Date()", usePlanTime),
    construct: (_date, args) => (args.length > 0 ? Reflect.construct(Date, args) : refuse("new Date()", usePlanTime)()),
  }),
  performance: { now: refuse("performance.now", usePlanTime) },
  crypto: {
    randomUUID: refuse("crypto.randomUUID", useRandom),
    getRandomValues: refuse("crypto.getRandomValues", useRandom),
  },
};
