/*
 * Lets Node's own function check the arguments of a replaced one, so that a call that throws on Node throws here too.
 */

/** While it is on, the resources that Node creates are no part of the run. */
export const dryRun = { isOn: false };

/** Calls that function of Node. With these arguments, it must leave no work and no change behind. */
export function check<Result>(real: (...given: never[]) => Result, given: readonly unknown[], self?: unknown): Result {
  const wasOn = dryRun.isOn;
  dryRun.isOn = true;
  try {
    return Reflect.apply(real, self, given);
  } finally {
    dryRun.isOn = wasOn;
  }
}

/** Returns the replacement with such a check before each call. */
export const checked =
  <Given extends unknown[], Result>(real: (...given: never[]) => unknown, own: (...given: Given) => Result) =>
  (...given: Given): Result => {
    check(real, given);
    return own(...given);
  };

const brand = Symbol("owner of methods");

/**
 * Lets these methods of the replacement throw Node's error when they are called without their object.
 *
 * @param names separated by spaces
 */
export function requiringThis<Own extends object>(real: object, names: string, own: Own): Own {
  for (const name of names.split(" ")) {
    const work: (...given: unknown[]) => unknown = Object(Reflect.get(own, name));
    Object.assign(own, {
      [name](this: unknown, ...given: unknown[]): unknown {
        // As on Node, a proxy of the object passes.
        if (Object(this)[brand] !== real) check(Reflect.get(real, name), [], this && {});
        return work(...given);
      },
    });
  }
  return Object.defineProperty(own, brand, { value: real });
}
