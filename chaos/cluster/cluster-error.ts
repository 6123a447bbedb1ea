/*
 * Errors of starting and changing a cluster. Each message names the cause and, where one exists, the remedy.
 */

/** A cluster or a member does not start, does not answer, or refuses a change. */
export class ClusterError extends Error {
  override readonly name: string = "ClusterError";
}

/** The members of a new cluster run, but do not serve in time. A busy machine can explain that. */
export class LateStartError extends ClusterError {}

/** A cause outside the members has spoiled a run, and would spoil further ones. A search therefore ends. */
export class RecurringError extends ClusterError {}

/** An option is wrong. Nothing was started or changed. */
export class OptionError extends ClusterError {
  override readonly name = "OptionError";
}

/** Callers in plain JavaScript have no compiler that finds a misspelt option. @throws OptionError */
export function refuseUnknownOptions(place: string, options: unknown, known: readonly string[]): void {
  if (typeof options !== "object" || options === null) {
    throw new OptionError(`${place}: give an object with ${known.join(", ")}, not ${JSON.stringify(options)}`);
  }
  const unknown = Object.keys(options).find((key) => !known.includes(key));
  if (unknown !== undefined) throw new OptionError(`${place}: "${unknown}" is unknown; use ${known.join(", ")}`);
}

/** Accepts an absent option. @throws OptionError */
export function checkRange(place: string, value: number | undefined, [min, max]: readonly [number, number]): void {
  if (value === undefined || (Number.isInteger(value) && value >= min && value <= max)) return;
  throw new OptionError(`${place} is ${JSON.stringify(value)}; give a whole number from ${min} to ${max}`);
}
