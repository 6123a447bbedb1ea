/*
 * The changes that a drill can make on an operator's node. Each has a command of its name, and one that repairs it.
 */
import type { Fault } from "../../../../scenarios/plan/faults/faults.ts";

/** In the order of their repairs. Starts come late, because a service may wait for its peers. */
const rows = {
  cut: { repair: "heal" },
  delay: { repair: "undelay" },
  "jump-clock": { repair: "reset-clock" },
  pause: { repair: "resume", state: "paused" },
  restore: { repair: "recover" },
  kill: { repair: "start", state: "down" },
  stop: { repair: "start", state: "down" },
  reboot: { repair: "start", state: "down" },
  copy: { repair: "discard" },
  /** The lock, the timer and the drop-in of the preset. */
  arm: { repair: "disarm" },
} as const;

export type Damage = keyof typeof rows;
export type CommandName = Damage | (typeof rows)[Damage]["repair"];

/** `state`: that of the node's process until the repair. */
export const damages: {
  readonly [Name in Damage]: { readonly repair: CommandName; readonly state?: "paused" | "down" };
} = rows;
export const damageNames = Object.keys(rows).filter((name): name is Damage => name in rows);

/** The commands that a nodes file can have. The others belong to the preset. */
export const writtenCommands = [...new Set(damageNames.flatMap((name) => [name, damages[name].repair]))].filter(
  (name) => !["arm", "disarm", "recover"].includes(name),
);

/** What a delayed link does to its packets. */
export interface LinkShape {
  readonly delayMs: number;
  readonly jitterMs: number;
  readonly lossPercent: number;
  /** 0: no limit. */
  readonly bytesPerSecond: number;
}

const lossPercentMax = 10;
const bytesPerSecondMin = 100_000;

/** Whether a link is so bad that it counts as cut. A round trip must fit into an election timeout. */
export const isSevere = ({ electionTimeoutMs }: { readonly electionTimeoutMs: number }, shape: LinkShape): boolean =>
  2 * (shape.delayMs + shape.jitterMs) >= electionTimeoutMs ||
  shape.lossPercent > lossPercentMax ||
  (shape.bytesPerSecond > 0 && shape.bytesPerSecond < bytesPerSecondMin);

/** Returns undefined unless the fault slows links down. */
export function shapeOf(fault: Fault): LinkShape | undefined {
  if (fault.fault === "slowLinks")
    return { delayMs: fault.delayMs, jitterMs: 0, lossPercent: 0, bytesPerSecond: fault.bytesPerSecond };
  if (fault.fault !== "linkLaw" || fault.law.maxDelayMs + fault.law.lossPpm === 0) return undefined;
  const { minDelayMs, maxDelayMs, lossPpm } = fault.law;
  const jitterMs = Math.floor((maxDelayMs - minDelayMs) / 2);
  return { delayMs: maxDelayMs - jitterMs, jitterMs, lossPercent: lossPpm / 10_000, bytesPerSecond: 0 };
}
