/*
 * Describes a value that a program has thrown. Its class and its place tell failures with different causes apart.
 */
import { inspect, stripVTControlCharacters } from "node:util";
import type { ErrorDescription } from "../../../scenarios/targets/client/trial.ts";
import { ownPlaceOf, placesOf } from "../../node/sandbox/escapes.ts";

export function describeThrown(error: unknown): ErrorDescription {
  const isError = error instanceof Error || Error.isError(error);
  const rule = isError ? error.constructor.name : "thrown value";
  const text = isError ? stripVTControlCharacters(error.message).trim() || rule : `the program threw ${inspect(error)}`;
  const place = ownPlaceOf(placesOf((isError && error.stack) || ""));
  return { rule, text, ...(place !== undefined && { place }) };
}
