/*
 * The links between the members of a drill, and how they are broken. There are two implementations: `proxy-links.ts`
 * puts a TCP proxy in front of each member, and `namespace-links.ts` gives each member a network namespace. A link is
 * one direction between two members.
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

export interface Links {
  /** Creates the addresses of the members, in the order of their names. Called once, before all other methods. */
  open(names: readonly string[]): Promise<readonly MemberEndpoints[]>;
  /** Returns the command that runs the given command for that member. */
  commandAt(name: string, command: Command): Command;
  /** Call it after each start and each end of the member's process. */
  noteProcess(name: string, pid: number | undefined): void;
  /** Cuts these links: they lose all data. */
  cut(links: readonly Link[]): Promise<void>;
  /** Clogs the links from and to that member: they hold data back, up to a limit. */
  clog(name: string): Promise<void>;
  /** Delays and limits the links from and to these members. */
  slow(names: readonly string[], slowness: Slowness): Promise<void>;
  /** Sets delay and loss of all links. Returns the part that this implementation supports, as a phrase. */
  setParameters(parameters: LinkParameters): Promise<string>;
  /** Repairs all links. */
  heal(): Promise<void>;
  /** Repairs the links between these members and leaves the others as they are. */
  healAmong(members: readonly string[]): Promise<void>;
  /** Removes everything that `open` created. All members must be down. */
  close(): Promise<void>;
}

/** Describes the parameters that have no equivalent on a TCP connection. */
export function unsupportedParts({ duplicatePpm, reorderPpm }: LinkParameters): string {
  const left = [duplicatePpm > 0 ? "no duplicates" : "", reorderPpm > 0 ? "no reordering" : ""].filter(
    (it) => it !== "",
  );
  return left.length === 0 ? "" : `; ${left.join(", ")}: not possible on TCP`;
}
