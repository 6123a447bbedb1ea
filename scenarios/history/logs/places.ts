/*
 * The place of a failure in a server's code.
 */

import { printable } from "./identity.ts";
import { isBugKind } from "./runtimes/expected.ts";
import type { CodeFrame, Exception } from "./runtimes/runtime.ts";

/** The frame that has failed, followed by the helpers that it has called, or by the other access of a data race. */
export type Place = readonly CodeFrame[];

/** Many bugs pass through such a function, so its caller is the place of a failure. */
const helper =
  /(?:^|[.:$_])(?:must\w*|check(?:State|Argument|NotNull)?|(?:server)?(?:assert|panic)\w*|fatal\w*|fail|die|bail|bug|abort|require|invariant|ensure|verify|errfinish|LogMessage\w*::\S+)$/i;

/** Whether the frame only raises the failures of its callers. */
export const isHelper = ({ function: name }: CodeFrame): boolean =>
  name !== undefined && helper.test(name.replace(/(?<=\w)\(.*/, ""));

/** Empty without frames. A helper stays a part of the place, because it can fail in several lines. */
export function placeOf({ kind, frames, racesWith }: Pick<Exception, "kind" | "frames" | "racesWith">): Place {
  const isRaised = kind !== "runtimeError" && kind !== "sanitizer";
  const helpers = isRaised
    ? Math.max(
        0,
        frames.findIndex((frame) => !isHelper(frame)),
      )
    : 0;
  return [...frames.slice(0, helpers + 1).reverse(), ...(racesWith === undefined ? [] : [racesWith])];
}

/**
 * Whether other bugs can have the same words and this place. A runtime has the same words wherever it fails. For a failure
 * in a library, even a function is too little, because a compiler inlines many callers into one.
 */
export const isVagueAt = (place: Place, exception: Exception): boolean =>
  exception.isOfLibrary
    ? place.every(({ line, offset }) => line === undefined && offset === undefined)
    : place.length === 0 && isBugKind(exception);

/** For example "main.load (main.go:9) and main.must (main.go:3)". */
export const placeText = (place: Place): string => [...new Set(place.map(codeFrameText))].join(" and ");

/** For example "main.load (main.go:9)", "log.rs:7:5" or "compact+0x1f". It has no folder. */
export function codeFrameText({ function: name, file, line, column, offset }: CodeFrame): string {
  const position = [file?.replace(/.*\//, "") ?? name, line, column].filter((it) => it !== undefined).join(":");
  const exact = offset === undefined ? position : `${position}+0x${offset.toString(16)}`;
  return printable(name === undefined || file === undefined ? exact : `${name} (${exact})`);
}
