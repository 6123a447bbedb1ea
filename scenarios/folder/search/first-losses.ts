/*
 * The lost replies with which the search of a suite begins. A costly application gets only a few dozen runs, so each distinct
 * write loses its reply before any gets another fault.
 */

import type { Place } from "./places.ts";
import { isWithCommands, type KnownPoint } from "./step-kinds.ts";

/** The writes can use up a search, so one read follows each group of this size. */
const writesPerRead = 3;

/** Whether it is a request or a reply of HTTP/1. */
const isHttp = ({ subject }: KnownPoint): boolean => /^"(?:\d{3}\b|[A-Z]+ \/)/.test(subject);

/**
 * Whether code under test waits for the reply. A suite can have the application in its own process, and then talks to the
 * database itself.
 */
export const isOfApplication = (point: KnownPoint, isSuite: boolean): boolean =>
  !isWithCommands(point) || (isSuite && !isHttp(point));

/**
 * Returns the points in their order. The requests of a suite follow those of services: they often belong to its fixtures,
 * and a suite seldom retries.
 *
 * @param places those at which a reply can be lost, in the order of `placesOf`
 */
export function firstLossesOf(places: readonly Place[]): KnownPoint[] {
  const delayOf = (point: KnownPoint): number => (isWithCommands(point) ? 1 + Number(isHttp(point)) : 0);
  const points = places
    .flatMap(({ point, turn, isMinor }) => (turn === 0 && !isMinor ? point : []))
    .sort((a, b) => delayOf(a) - delayOf(b));
  const writes = points.filter(({ exchange }) => exchange?.role === "change" || exchange?.role === "draft");
  const reads = points.filter((point) => point.exchange?.role === "read" && isOfApplication(point, true));
  return writes.flatMap((write, at) => [write, ...reads.splice(0, Number((at + 1) % writesPerRead === 0))]);
}
