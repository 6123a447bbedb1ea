/*
 * The faults that the signature of a failed command can name. Signatures that differ only in this part can share an
 * entry of a report, and the run with the mildest fault is its example.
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

/**
 * A check often has one message for two bugs, such as an ignored error and a missing sync. So a disk error and a power loss
 * each get their own entry, unless a kill is enough for that failure. Returns "" for the entry of all other faults.
 *
 * @param seen all triggers of the same failure
 */
export function entryOf(trigger: Trigger | undefined, seen: readonly (Trigger | undefined)[]): string {
  if (seen.includes("after a kill") || seen.includes("without any fault")) return "";
  // Rounds have faults of all kinds.
  const own = trigger === "after rounds of faults" ? triggers.find((it) => seen.includes(it)) : trigger;
  return own === "after a disk error" || own === "after a power loss" ? own : "";
}

/** A user who accepts a failure after one of these broader faults also accepts it after the special one. */
export const broaderTriggers: { readonly [Special in Trigger]?: readonly Trigger[] } = {
  "with /tmp on another file system": ["after a disk error"],
  "after SIGTERM": ["after a kill"],
  "after a stop signal": ["after SIGTERM", "after a kill"],
  "after a lost reply": ["after a partition", "after a kill"],
  "after a late request": ["after a partition", "after a pause"],
  "after a clock jump": ["after a pause"],
};
