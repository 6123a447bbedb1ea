/*
 * Finds out how long each fault has really lasted. A supervisor can end a kill before its repair, a reloaded firewall can
 * end a partition, and a repair can be late. None of these fails a run.
 */
import type { ObservedFault } from "../../../../scenarios/run/impact/impacts.ts";
import type { NodeFault } from "../file/node-fault.ts";
import { lengthMsOf, type Outage, secondsText, type Track } from "./track.ts";

/** A fault whose effect is an outage in that track. */
export interface VisibleFault {
  readonly fault: NodeFault;
  readonly track: Track;
}

interface TimedFault extends VisibleFault {
  readonly commandMs: number;
  /** `isLast`: no other fault could keep the node away afterwards. */
  repair?: { readonly atMs: number; readonly isLast: boolean };
}

/** All times are those of `performance.now()`. */
export class FaultLengths {
  readonly #faults: TimedFault[] = [];
  /** Those that have ended with their own commands. */
  readonly #ended: TimedFault[] = [];
  readonly #lateMs: number;

  /** @param lateMs a fault that outlasts the beginning of its repair by more than this gets a note */
  constructor(lateMs: number) {
    this.#lateMs = lateMs;
  }

  /** Call it when the effect is seen. @param commandMs when the commands began */
  add(visible: readonly VisibleFault[], commandMs: number): void {
    this.#faults.push(...visible.map((it) => ({ ...it, commandMs })));
  }

  /** As `add`, for an outage that ends with its own command, such as the pause of a copy. */
  addEnded(visible: readonly VisibleFault[], commandMs: number): void {
    this.#ended.push(
      ...visible.map((it) => ({ ...it, commandMs, repair: { atMs: performance.now(), isLast: false } })),
    );
  }

  /** Call it before the commands of a repair. */
  noteRepair(faults: readonly NodeFault[], isLast: boolean): void {
    for (const it of this.#faults) if (faults.includes(it.fault)) it.repair ??= { atMs: performance.now(), isLast };
  }

  /** Whether the node answers again, although the fault has had its effect. */
  isOver(fault: NodeFault): boolean {
    const made = this.#faults.find((it) => it.fault === fault);
    return made !== undefined && made.track.outage === undefined;
  }

  get observed(): ObservedFault[] {
    return [...this.#faults, ...this.#ended].flatMap((made) => periodOf(made) ?? []);
  }

  /** A sentence for each fault that has not lasted as planned. */
  get notes(): string[] {
    return this.#faults.flatMap((made) => {
      const { fault, repair } = made;
      const period = periodOf(made);
      if (period?.hasEnded !== true || repair === undefined) return [];
      const name = fault.damage === "cut" ? "partition" : fault.damage;
      const lasted = `the ${name} of ${fault.node.name} lasted ${secondsText(period.toMs - period.fromMs)}`;
      const lateMs = period.toMs - repair.atMs;
      if (lateMs < 0) return `${lasted}, and ended ${secondsText(-lateMs)} before its repair`;
      const isLate = repair.isLast && lateMs > this.#lateMs;
      return isLate ? `${lasted}, and ended only ${secondsText(lateMs)} after its repair began` : [];
    });
  }
}

/** A busy node can miss a probe before the fault reaches it, so the longest outage until the repair counts. */
function periodOf({ track, commandMs, repair }: TimedFault): ObservedFault | undefined {
  const isDuring = ({ fromMs, toMs = Infinity }: Outage): boolean =>
    toMs > commandMs && fromMs < (repair?.atMs ?? Infinity);
  const [outage] = track.outages.filter(isDuring).sort((a, b) => lengthMsOf(b.misses) - lengthMsOf(a.misses));
  if (outage === undefined) return undefined;
  const { fromMs, misses, toMs = fromMs + lengthMsOf(misses) } = outage;
  return { commandMs, fromMs: Math.max(commandMs, fromMs), toMs, hasEnded: outage.toMs !== undefined };
}
