/*
 * Decides what happens to each call that changes a member's disk: it passes, waits, fails, or is held at a trap until
 * the world has made a fault. A member cannot end while one of its calls waits here, so a kill must `detach` it.
 *
 * A call that can wait goes through `pass`, and any other through `passAtOnce`.
 */
import type { Later } from "../later.ts";
import type { FileKind } from "../plan/faults/fault-fields.ts";
import type { FaultOf } from "../plan/faults/faults.ts";
import type { DiskUse } from "./disk-use.ts";
import type { TreeError } from "./file-tree.ts";

export interface FileCall {
  readonly member: string;
  readonly call: "write" | "resize" | "sync" | "directorySync" | "create" | "rename" | "remove" | "read";
  readonly file: FileKind | "other";
  /** Absent if the world does not tell it. A rename also has its old path. */
  readonly path?: string;
  readonly from?: string | undefined;
}

/** These calls meet no fault of the disk, but a kill keeps their effect. "ipc" stands for those of System V. */
export type InstantCall = "chmod" | "chown" | "utime" | "mmap" | "msync" | "ipc";

export interface CallPattern {
  readonly calls: readonly FileCall["call"][];
  readonly file: FileKind | "any";
}

export type DiskError = "EIO" | "ENOSPC";

/** Lasts until the disk is repaired, also across restarts. A rule with `once` ends with its first call. */
export type CallRule = CallPattern &
  ({ readonly delayMs: number } | { readonly error: DiskError; readonly once: boolean });

/** Waits at all members for a call. */
export interface Trap extends CallPattern {
  readonly id: number;
  /** Whether the call is held before or after its change. */
  readonly when: "before" | "after";
  /** 1: the next such call. */
  readonly count: number;
}

export const allSyncs: CallPattern = { calls: ["sync", "directorySync"], file: "any" };

type Selection = Pick<FaultOf<"slowFile">, "call" | "file">;

const callsOf: { readonly [Call in Selection["call"]]: CallPattern["calls"] } = {
  write: ["write"],
  sync: allSyncs.calls,
  rename: ["rename"],
  any: ["write", "resize", "sync", "directorySync", "create", "rename", "remove"],
};

/** The rule that a fault of a plan adds. */
export function ruleOf(fault: FaultOf<"slowDisk" | "slowFile" | "failSync" | "failFile" | "failRead">): CallRule {
  if (fault.fault === "failRead") return { calls: ["read"], file: "any", error: "EIO", once: true };
  const pattern = "call" in fault ? { calls: callsOf[fault.call], file: fault.file } : allSyncs;
  if ("byMs" in fault) return { ...pattern, delayMs: fault.byMs };
  return { ...pattern, error: "error" in fault ? fault.error : "EIO", once: !fault.persistent };
}

/** What `pass` does with a call. It calls `end` once, at once if the call does not wait. */
export interface CallSteps {
  /** Called unless the call fails. A refused change springs no trap after it. */
  change(): TreeError | undefined;
  /** Called if a rule makes the call fail, but not if its process is killed. */
  fail?(): void;
  end(error: DiskError | TreeError | undefined): void;
}

/** The words with which servers name their snapshots, and the operations that take one. */
export const snapshotNames = /snap|compact|checkpoint|rewrite|flush|save|dump|\.rdb/i;

/** The kind of a file by its path below the data directory. It is a guess, except for etcd, Faultline's member and SQLite. */
export function fileKindOf(path: string): FileCall["file"] {
  if (/\/wal(\.tmp)?(\/|$)|-wal$/.test(path)) return "log";
  if (/\/snap\/(db|db-\d+\/data\.mdb)$/.test(path)) return "backend";
  if (path.endsWith("/lock.mdb")) return "other";
  if (/\/snap(\/|$)/.test(path)) return "snapshot";
  if (snapshotNames.test(path)) return "snapshot";
  return path.endsWith(".db") ? "backend" : "other";
}

/** Far longer than a world needs for the kill. */
const heldMs = 60_000;

export const matches = ({ calls, file }: CallPattern, made: FileCall): boolean =>
  calls.includes(made.call) && (file === "any" || file === made.file);

/** The faults of one member's disk. */
class MemberFaults {
  rules: CallRule[] = [];
  /** Decides how late each asynchronous call begins. */
  lateMs: (() => number) | undefined;
  /** Syncs wait for the power loss that follows. */
  holdsSyncs = false;
  /** False while no process runs or the world changes the files: all calls pass then. */
  isAttached = false;
  /** Each function ends the wait of one call, with whether the call goes on. */
  readonly delayed = new Set<(goesOn: boolean) => void>();
}

type OnTrap = (id: number, call: FileCall) => void;
type OnUse = (member: string, what: keyof DiskUse) => void;
/** Called when a slow disk delays a call. The result is called when that call goes on in a running process. */
type OnDelay = (member: string) => () => void;

export class CallFaults {
  readonly #members = new Map<string, MemberFaults>();
  #traps: { readonly trap: Trap; callsLeft: number }[] = [];
  /** The call that each sprung trap holds. */
  readonly #held = new Map<number, { readonly member: string; readonly end: (goesOn: boolean) => void }>();
  readonly #later: Later;
  readonly #onTrap: OnTrap;
  readonly #onUse: OnUse | undefined;
  readonly #onDelay: OnDelay | undefined;

  /**
   * @param onTrap called when `pass` holds a call
   * @param onUse called before the member learns the result of its call
   */
  constructor(later: Later, onTrap: OnTrap, onUse?: OnUse, onDelay?: OnDelay) {
    this.#onDelay = onDelay;
    this.#onUse = onUse;
    this.#later = later;
    this.#onTrap = onTrap;
  }

  /** Takes a call through the traps and the rules. */
  pass(call: FileCall, steps: CallSteps): void {
    const { end } = steps;
    const unlessKilled = (next: () => void) => (goesOn: boolean) => (goesOn ? next() : end("EIO"));
    const carryOut = (): void => {
      const refusal = this.passAtOnce(call, steps);
      if (refusal !== undefined) end(refusal);
      else this.#passTraps(call, "after", () => end(undefined));
    };
    const delay = (): void => this.#wait(call, unlessKilled(carryOut));
    this.#passTraps(call, "before", unlessKilled(delay));
  }

  /** Takes a call through the rules with errors. It meets no trap and no delay. */
  passAtOnce(call: FileCall, { change, fail }: Omit<CallSteps, "end">): DiskError | TreeError | undefined {
    const error = this.#takeError(call);
    if (error !== undefined) fail?.();
    const refusal = error ?? change();
    if (refusal === "EIO" || refusal === "ENOSPC") this.#onUse?.(call.member, "failedAtMs");
    else if (refusal === undefined && call.call !== "read" && !matches(allSyncs, call))
      this.#onUse?.(call.member, "changedAtMs");
    return refusal;
  }

  /**
   * For a call whose process cannot be suspended. A trap does not hold it, so only a kill at once meets it.
   *
   * @param block gets the wait for a slow disk, which the process must make up for
   */
  passBlocking(
    call: FileCall,
    steps: Omit<CallSteps, "end">,
    block: (wait: (done: () => void) => void) => void,
  ): DiskError | TreeError | undefined {
    const spring = (when: Trap["when"]): void => {
      const trap = this.springTrap(call, when);
      if (trap !== undefined) this.#onTrap(trap.id, call);
    };
    spring("before");
    if (!this.#of(call.member).isAttached) return "EIO";
    if (this.delayMsOf(call) > 0) block((done) => this.#wait(call, done));
    const refusal = this.passAtOnce(call, steps);
    if (refusal === undefined) spring("after");
    return refusal;
  }

  /** The member has changed a file without a call, through a mapping. */
  noteChange(member: string): void {
    this.#onUse?.(member, "changedAtMs");
  }

  /** A full disk has taken only a part of a write. A program may stop after that, as after an error. */
  noteShortWrite(member: string): void {
    this.#onUse?.(member, "failedAtMs");
  }

  /** Counts the call. Returns the trap that it springs, and removes that trap. One call springs at most one. */
  springTrap(call: FileCall, when: Trap["when"]): Trap | undefined {
    if (!this.#of(call.member).isAttached) return undefined;
    const sprung = this.#traps.find((set) => set.trap.when === when && matches(set.trap, call) && --set.callsLeft <= 0);
    if (sprung !== undefined) this.removeTrap(sprung.trap.id);
    return sprung?.trap;
  }

  /** How long the call waits before its change. */
  delayMsOf(call: FileCall): number {
    const isHeld = this.#of(call.member).holdsSyncs && matches(allSyncs, call);
    return Math.max(isHeld ? heldMs : 0, ...this.#rulesFor(call).map((rule) => ("delayMs" in rule ? rule.delayMs : 0)));
  }

  /** Returns the error with which the call fails. This ends a rule with `once`. */
  #takeError(call: FileCall): DiskError | undefined {
    const own = this.#of(call.member);
    const failure = this.#rulesFor(call).find((rule) => "error" in rule);
    if (failure?.once) own.rules = own.rules.filter((rule) => rule !== failure);
    return failure?.error;
  }

  /** Replaces a rule of the same kind for the same calls. */
  addRule(member: string, rule: CallRule): void {
    const own = this.#of(member);
    const keyOf = (each: CallRule): string => `${each.calls} ${each.file} ${"error" in each}`;
    own.rules = [...own.rules.filter((each) => keyOf(each) !== keyOf(rule)), rule];
  }

  /** Until the disk is repaired, `queue` delays each call by a result of that function. */
  delayBeginnings(member: string, lateMs: () => number): void {
    this.#of(member).lateMs = lateMs;
  }

  /** Lets an asynchronous call wait for a thread. `begin` learns whether its process still runs. */
  queue(member: string, begin: (goesOn: boolean) => void): void {
    this.#delay(member, { delayMs: this.#of(member).lateMs?.() ?? 0, isSlow: true }, begin);
  }

  /** Removes the member's rules. Its delayed calls go on at once. */
  repair(member: string): void {
    const own = this.#of(member);
    own.rules = [];
    own.lateMs = undefined;
    for (const end of own.delayed) end(true);
  }

  holdSyncs(member: string): void {
    this.#of(member).holdsSyncs = true;
  }

  attach(member: string): void {
    this.#of(member).isAttached = true;
  }

  /** @param goesOn false: the process was killed, and its waiting calls change nothing */
  detach(member: string, goesOn: boolean): void {
    const own = this.#of(member);
    own.isAttached = false;
    own.holdsSyncs = false;
    for (const end of own.delayed) end(goesOn);
    for (const [id, held] of this.#held) if (held.member === member) this.removeTrap(id, goesOn);
  }

  addTrap(trap: Trap): void {
    this.#traps.push({ trap, callsLeft: trap.count });
  }

  /** Also ends the wait of the call that it holds. */
  removeTrap(id: number, goesOn = true): void {
    this.#traps = this.#traps.filter(({ trap }) => trap.id !== id);
    const held = this.#held.get(id);
    this.#held.delete(id);
    held?.end(goesOn);
  }

  #passTraps(call: FileCall, when: Trap["when"], end: (goesOn: boolean) => void): void {
    const trap = this.springTrap(call, when);
    if (trap === undefined) end(true);
    else {
      this.#held.set(trap.id, { member: call.member, end });
      this.#onTrap(trap.id, call);
    }
  }

  #wait(call: FileCall, next: (goesOn: boolean) => void): void {
    const delayMs = this.delayMsOf(call);
    const isSlow = delayMs > 0 && this.#rulesFor(call).some((rule) => "delayMs" in rule && rule.delayMs > 0);
    this.#delay(call.member, { delayMs, isSlow }, next);
  }

  /** @param how.isSlow false: the call waits for a power loss, and not for a slow disk */
  #delay(member: string, how: { delayMs: number; isSlow: boolean }, next: (goesOn: boolean) => void): void {
    const { delayMs, isSlow } = how;
    const own = this.#of(member);
    if (delayMs === 0) {
      next(true);
      return;
    }
    if (isSlow) this.#onUse?.(member, "delayedAtMs");
    const endDelay = isSlow ? this.#onDelay?.(member) : undefined;
    const end = (goesOn: boolean): void => {
      if (!own.delayed.delete(end)) return;
      if (own.isAttached) endDelay?.();
      next(goesOn);
    };
    own.delayed.add(end);
    this.#later(delayMs, () => end(true));
  }

  #rulesFor(call: FileCall): readonly CallRule[] {
    const own = this.#of(call.member);
    return own.isAttached ? own.rules.filter((rule) => matches(rule, call)) : [];
  }

  #of(member: string): MemberFaults {
    const own = this.#members.get(member) ?? new MemberFaults();
    this.#members.set(member, own);
    return own;
  }
}
