/*
 * Decides what happens to each call that changes a member's disk: it passes, waits, fails, or is held at a trap until
 * the drill has made a fault. A member cannot end while one of its calls waits here, so a kill must `detach` it.
 */
import type { FileKind } from "../../../../scenarios/plan/fault-fields.ts";

export interface FileCall {
  readonly member: string;
  readonly call: "write" | "resize" | "sync" | "directorySync" | "create" | "rename" | "remove";
  readonly file: FileKind | "other";
}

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

/** The kind of a file by its path below the data directory, for etcd, Faultline's member and SQLite. */
export function fileKindOf(path: string): FileCall["file"] {
  if (/\/wal(\.tmp)?(\/|$)|-wal$/.test(path)) return "log";
  if (/\/snap\/(db|db-\d+\/data\.mdb)$/.test(path)) return "backend";
  if (path.endsWith("/lock.mdb")) return "other";
  if (/\/snap(\/|$)/.test(path)) return "snapshot";
  return path.endsWith(".db") ? "backend" : "other";
}

/** Far longer than the drill needs for the kill. */
const heldMs = 60_000;

const matches = ({ calls, file }: CallPattern, made: FileCall): boolean =>
  calls.includes(made.call) && (file === "any" || file === made.file);

/** The faults of one member's disk. */
class MemberFaults {
  rules: CallRule[] = [];
  /** Syncs wait for the power loss that follows. */
  holdsSyncs = false;
  /** False while no process runs or the drill changes the files: all calls pass then. */
  isAttached = false;
  /** Each function ends the wait of one call, with whether the call goes on. */
  readonly delayed = new Set<(goesOn: boolean) => void>();
}

export class CallFaults {
  readonly #members = new Map<string, MemberFaults>();
  #traps: { readonly trap: Trap; callsLeft: number }[] = [];
  /** The call that each sprung trap holds. */
  readonly #held = new Map<number, { readonly member: string; readonly end: (goesOn: boolean) => void }>();
  readonly #onTrap: (id: number, member: string) => void;

  constructor(onTrap: (id: number, member: string) => void) {
    this.#onTrap = onTrap;
  }

  /** Calls `change` unless the call fails. Returns the error of the call. */
  async pass(call: FileCall, change: () => void): Promise<DiskError | undefined> {
    const own = this.#of(call.member);
    if (!(await this.#passTraps(call, "before"))) return "EIO";
    const rules = own.isAttached ? own.rules.filter((rule) => matches(rule, call)) : [];
    const isHeld = own.holdsSyncs && (call.call === "sync" || call.call === "directorySync");
    const delayMs = Math.max(isHeld ? heldMs : 0, ...rules.map((rule) => ("delayMs" in rule ? rule.delayMs : 0)));
    if (delayMs > 0 && !(await wait(own, delayMs))) return "EIO";
    const failure = rules.find((rule) => "error" in rule);
    if (failure !== undefined) {
      if (failure.once) own.rules = own.rules.filter((rule) => rule !== failure);
      return failure.error;
    }
    change();
    await this.#passTraps(call, "after");
    return undefined;
  }

  /** Replaces a rule of the same kind for the same calls. */
  addRule(member: string, rule: CallRule): void {
    const own = this.#of(member);
    const keyOf = (each: CallRule): string => `${each.calls} ${each.file} ${"error" in each}`;
    own.rules = [...own.rules.filter((each) => keyOf(each) !== keyOf(rule)), rule];
  }

  /** Removes the member's rules. Its delayed calls go on at once. */
  repair(member: string): void {
    const own = this.#of(member);
    own.rules = [];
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
    this.#held.get(id)?.end(goesOn);
    this.#held.delete(id);
  }

  /** Returns whether the call goes on. One call springs at most one trap. */
  #passTraps(call: FileCall, when: Trap["when"]): Promise<boolean> | boolean {
    if (!this.#of(call.member).isAttached) return true;
    const sprung = this.#traps.find((set) => set.trap.when === when && matches(set.trap, call) && --set.callsLeft <= 0);
    if (sprung === undefined) return true;
    this.removeTrap(sprung.trap.id);
    this.#onTrap(sprung.trap.id, call.member);
    return new Promise((end) => this.#held.set(sprung.trap.id, { member: call.member, end }));
  }

  #of(member: string): MemberFaults {
    const own = this.#members.get(member) ?? new MemberFaults();
    this.#members.set(member, own);
    return own;
  }
}

/** Returns whether the call goes on. */
function wait({ delayed }: MemberFaults, delayMs: number): Promise<boolean> {
  return new Promise((resolve) => {
    const end = (goesOn: boolean): void => {
      clearTimeout(timer);
      delayed.delete(end);
      resolve(goesOn);
    };
    const timer = setTimeout(end, delayMs, true);
    delayed.add(end);
  });
}
