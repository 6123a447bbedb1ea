/*
 * The faults that the signature of a failed command can name. Signatures that differ only in this part are one entry of a
 * report, and the run with the mildest fault is its example.
 */

/** The mildest comes first. A fault is mild if it is common in production, and if it destroys little by itself. */
const triggers = [
  "without any fault",
  "with /tmp on another file system",
  "after SIGTERM",
  // A container can have another one than SIGTERM.
  "after a stop signal",
  "after a lost reply",
  "after a kill",
  "after a late request",
  "after a pause",
  "after a partition",
  "after a clock jump",
  "after a disk error",
  // Many programs promise nothing about it, so it must not stand for a failure that another fault causes too.
  "after a power loss",
  "after rounds of faults",
] as const;

/** The last words of such a signature. */
export type Trigger = (typeof triggers)[number];

/** Is lower for a milder fault. All causes without a trigger have the same value. */
export const severityOf = (cause: { readonly trigger?: Trigger | undefined } | undefined): number =>
  cause?.trigger === undefined ? triggers.length : triggers.indexOf(cause.trigger);

/** A user who accepts a failure after one of these broader faults also accepts it after the special one. */
export const broaderTriggers: { readonly [Special in Trigger]?: readonly Trigger[] } = {
  "with /tmp on another file system": ["after a disk error"],
  "after SIGTERM": ["after a kill"],
  "after a stop signal": ["after SIGTERM", "after a kill"],
  "after a lost reply": ["after a partition", "after a kill"],
  "after a late request": ["after a partition", "after a pause"],
  "after a clock jump": ["after a pause"],
};
