/*
 * The links between members. A link is one direction between two members.
 */
import type { LinkParameters } from "../../../scenarios/plan/faults.ts";

export interface Link {
  readonly from: string;
  readonly to: string;
}

/** All links, in both directions, for which the condition holds. */
export function linksBetween(names: readonly string[], isChosen = (_from: string, _to: string) => true): Link[] {
  return names.flatMap((from) => names.filter((to) => to !== from && isChosen(from, to)).map((to) => ({ from, to })));
}

/** Addresses as `host:port`. */
export interface MemberEndpoints {
  readonly name: string;
  readonly client: string;
  /** Where the process listens for peers, and the address that it advertises. */
  readonly peerListen: string;
  readonly peer: string;
}

export interface Command {
  readonly command: string;
  readonly args: readonly string[];
}

/** What slows down each link from and to one member. */
export interface Slowness {
  readonly delayMs: number;
  /** 0: unlimited. */
  readonly bytesPerSecond: number;
}

/** Describes the parameters that have no equivalent on a TCP connection. */
export function unsupportedParts({ duplicatePpm, reorderPpm }: LinkParameters): string {
  const left = [duplicatePpm > 0 ? "no duplicates" : "", reorderPpm > 0 ? "no reordering" : ""].filter(
    (it) => it !== "",
  );
  return left.length === 0 ? "" : `; ${left.join(", ")}: not possible on TCP`;
}
