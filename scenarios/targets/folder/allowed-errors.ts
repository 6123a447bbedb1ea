/*
 * The errors that the setting `excuseError` of a folder declares harmless, in logs and in interrupted tests. It settles
 * doubts, and never causes a violation.
 */
import type { AllowedErrors } from "../../run/excuses/allowed-errors.ts";
import type { FolderSettings } from "./settings.ts";

export const allowedErrorsOf = ({
  excuseError,
  isSuite,
}: Pick<FolderSettings, "excuseError" | "isSuite">): AllowedErrors => ({
  allows: (message) => excuseError !== undefined && new RegExp(excuseError).test(message),
  lineFor: (words) =>
    isSuite
      ? `add --excuse-error '${patternOf(words)}' (in a folder, the setting excuseError)`
      : `add '${patternOf(words)}' to the setting excuseError`,
});

/** A dot stands for each sign, so the pattern needs no escapes in a shell, in .env or in a target. "…" is any text. */
const patternOf = (words: string): string =>
  words.replace(/[^\p{L}\p{N}_ :-]/gu, (sign) => (sign === "…" ? ".+" : ".".repeat(sign.length)));
