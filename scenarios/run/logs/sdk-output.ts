/*
 * Reads the JSON lines with which the SDKs of Antithesis report assertions, in any language.
 */
import { cutText } from "../../../core/text.ts";
import { jsonFieldsOf } from "../../history/logs/lines.ts";
import type { Assertion } from "../assertions.ts";

/** The name of the file to which the SDKs write. */
export const sdkFileName = "sdk.jsonl";

/** The SDKs read the first variable. A program without an SDK finds the same file by the second. */
export const sdkVariablesOf = (directory: string) => ({
  ANTITHESIS_SDK_LOCAL_OUTPUT: `${directory}/${sdkFileName}`,
  ANTITHESIS_OUTPUT_DIR: directory,
});

const kinds: readonly Assertion["kind"][] = ["Always", "AlwaysOrUnreachable", "Unreachable", "Sometimes", "Reachable"];
const detailsLengthMax = 1_000;

/** Ignores other records, and one that a kill has cut. Two threads may both write a record before either ends its line. */
export const sdkAssertionsIn = (line: string): Assertion[] =>
  line
    .split(/(?<=\})(?=\{\s*"antithesis_)/)
    .flatMap((record) => assertionOf(fieldsOf(jsonFieldsOf(record.trim())?.["antithesis_assert"])) ?? []);

type Fields = { readonly [name: string]: unknown };

const fieldsOf = (value: unknown): Fields => (typeof value === "object" ? { ...value } : {});

function assertionOf(fields: Fields): Assertion | undefined {
  const { message, hit, condition, location, details } = fields;
  const { file, begin_line: line } = fieldsOf(location);
  const kind = kindOf(fields);
  if (kind === undefined || typeof message !== "string" || message === aboutCgo) return undefined;
  const holds = kind === "Reachable" || (kind !== "Unreachable" && condition === true);
  const hasDetails = hit !== false && !holds && Object.keys(details ?? {}).length > 0;
  return {
    kind,
    message,
    condition: hit === false ? null : holds,
    file: typeof file === "string" ? file : "unknown",
    line: typeof line === "number" ? line : 0,
    details: hasDetails ? cutText(JSON.stringify(details), detailsLengthMax) : "",
  };
}

/** A raw assertion may have any `display_type`. */
function kindOf({ display_type: shown, assert_type: type, must_hit: mustHit }: Fields): Assertion["kind"] | undefined {
  const kind = kinds.find((each) => each === shown);
  if (kind !== undefined) return kind;
  if (type === "always") return mustHit === false ? "AlwaysOrUnreachable" : "Always";
  if (type === "reachability") return mustHit === false ? "Unreachable" : "Reachable";
  return type === "sometimes" ? "Sometimes" : undefined;
}

/** The SDK for Go breaks an assertion of its own if it was built without cgo. */
const aboutCgo = "Go application under test compiled with CGO enabled";
