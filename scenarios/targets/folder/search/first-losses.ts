/*
 * The lost replies with which the search of a suite begins. A costly application gets only a few dozen runs, so each distinct
 * write loses its reply before any gets another fault: first by a reset of its connection, and then by a kill of its server.
 * A client often handles these two in different code.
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

const isWrite = ({ exchange }: KnownPoint): boolean => exchange?.role === "change" || exchange?.role === "draft";

/**
 * Returns the points whose reply is lost, in their order.
 *
 * @param places those at which a reply can be lost, in the order of `placesOf`
 */
export function firstLossesOf(places: readonly Place[]): KnownPoint[] {
  const points = ordered(places.filter(({ turn }) => turn === 0));
  const reads = points.filter((point) => point.exchange?.role === "read" && isOfApplication(point, true));
  return points
    .filter(isWrite)
    .flatMap((write, at) => [write, ...reads.splice(0, Number((at + 1) % writesPerRead === 0))]);
}

/**
 * Returns the replies before which their server is killed, in their order. A write that recurs gets the kill at its second
 * reply: code that hides an error often returns a default value, which can be right as long as no data exists.
 */
export const firstKillsOf = (places: readonly Place[]): KnownPoint[] =>
  ordered(places.filter(({ point, alike }) => point === (alike[1] ?? alike[0]))).filter(
    (point) => isWrite(point) && point.connection?.isReply,
  );

/** The requests of a suite follow those of services: they often belong to its fixtures, and a suite seldom retries. */
function ordered(places: readonly Place[]): KnownPoint[] {
  const delayOf = (point: KnownPoint): number => (isWithCommands(point) ? 1 + Number(isHttp(point)) : 0);
  return places.flatMap(({ point, isMinor }) => (isMinor ? [] : point)).sort((a, b) => delayOf(a) - delayOf(b));
}
