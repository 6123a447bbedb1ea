/*
 * The doubts about single errors. A user settles one by naming words of its message, which allows no other error.
 */

import { identityOf } from "../../history/logs/identity.ts";
import type { Mask } from "../../secrets/mask.ts";
import { doubtOf, type Untested } from "../../verdict/untested.ts";

/** What the user of a server has declared. */
export interface AllowedErrors {
  allows(message: string): boolean;
  /** Returns the line that allows the errors with these words. */
  lineFor(words: string): string;
}

/** @param source such as a node @param why the doubt is open. {@link settled} adds the remedy */
export const doubtOfError = (source: string, message: string, why: string): Untested => ({
  ...doubtOf(`error of ${source} "${identityOf(message)}"`, why),
  error: message,
});

const wordsLengthMax = 60;

/** The mask comes first, because it cannot recognize a secret that is cut or escaped. A *** would match no error. */
function wordsOf(error: string, mask: Mask): string {
  const [longest = ""] = identityOf(mask(error))
    .split("***")
    .toSorted((a, b) => b.length - a.length);
  return longest.trim().slice(0, wordsLengthMax).trim();
}

/** Turns the doubt about an allowed error into a gap, and gives any other one its remedy. */
export function settled({ error, ...entry }: Untested, allowed: AllowedErrors | undefined, mask: Mask): Untested {
  if (error === undefined) return entry;
  const identity = identityOf(error);
  if (allowed?.allows(error) || allowed?.allows(identity))
    return { kind: "error", name: entry.name.replace(/^error /, ""), reason: "you have allowed it", isLasting: true };
  const remedy = allowed
    ? `if it is harmless, ${allowed.lineFor(wordsOf(error, mask))}`
    : "let the program handle that error";
  return { ...entry, reason: `${entry.reason}; ${remedy}` };
}
