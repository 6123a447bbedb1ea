/*
 * The links between members. A link is one direction between two members.
 */
import type { LinkParameters } from "../../../scenarios/plan/faults/faults.ts";

export { type Link, linksBetween } from "../../../scenarios/run/faults/machines.ts";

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

/** `cut` loses bytes, `held` holds them back, and `closed` closes each connection that the link's source opens. */
export type LinkState = "up" | "cut" | "held" | "closed";

/** All faults that the links of a cluster have now. */
export interface LinkFaults {
  /** By `linkName`; absent: up. */
  readonly states: Map<string, LinkState>;
  /** Members whose links hold all data back, up to a limit. */
  readonly clogged: Set<string>;
  /** By member. Connections on one link share its bandwidth. */
  readonly slow: Map<string, Slowness>;
  parameters: Pick<LinkParameters, "minDelayMs" | "maxDelayMs" | "lossPpm">;
}

export const noLinkFaults = (): LinkFaults => ({
  states: new Map(),
  clogged: new Set(),
  slow: new Map(),
  parameters: { minDelayMs: 0, maxDelayMs: 0, lossPpm: 0 },
});

export const linkName = (from: string, to: string): string => `${from}→${to}`;

/** Describes the parameters that have no equivalent on a TCP connection. */
export function unsupportedParts({ duplicatePpm, reorderPpm }: LinkParameters): string {
  const left = [duplicatePpm > 0 ? "no duplicates" : "", reorderPpm > 0 ? "no reordering" : ""].filter(
    (it) => it !== "",
  );
  return left.length === 0 ? "" : `; ${left.join(", ")}: not possible on TCP`;
}
