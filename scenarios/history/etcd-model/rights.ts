/*
 * Users, roles and rights, with the time that each change took. Changes overlap with calls, so the model has no single
 * state. It answers which rights a user may have had, and which the user certainly had, in a period. It is slow and
 * simple: ranges are never merged.
 *
 * A change without a reply may take effect at any later time, or never. More grants only give more rights. So an
 * accepted call is compared with all grants that may have been in effect, and a refused call with those that certainly
 * were.
 *
 * Source: etcd v3 API, Auth, permission check.
 */
import { unreachable } from "../../../core/index.ts";
import type { AuthOperation, KvOperation } from "../history.ts";

/** A period as positions in the history, from the request to its reply. `to` is {@link unanswered} if there was no reply. */
export interface Window {
  readonly from: number;
  readonly to: number;
}
export const unanswered = Number.POSITIVE_INFINITY;

export type Access = "read" | "write";

/** All keys with from ≤ key < to. `to` undefined: no upper bound. */
export interface KeyInterval {
  readonly from: string;
  readonly to: string | undefined;
}
export interface RequiredRight extends KeyInterval {
  readonly bit: Access;
}

/** A single key is the interval up to the next possible key. An empty range counts as its first key. */
export function intervalOf({ key, rangeEnd }: { readonly key: string; readonly rangeEnd?: string }): KeyInterval {
  if (rangeEnd === "\0") return { from: key, to: undefined };
  return { from: key, to: rangeEnd === undefined || rangeEnd <= key ? `${key}\0` : rangeEnd };
}

/** Returns the rights that an operation requires, including both branches of a transaction. */
export function requiredRights(operation: KvOperation): readonly RequiredRight[] {
  switch (operation.op) {
    case "range":
      return [{ bit: "read", ...intervalOf(operation) }];
    case "put":
    case "deleteRange": {
      const interval = intervalOf(operation);
      const write: RequiredRight = { bit: "write", ...interval };
      return operation.prevKv === true ? [write, { bit: "read", ...interval }] : [write];
    }
    case "txn":
      return [
        ...operation.compares.map((compare): RequiredRight => ({ bit: "read", ...intervalOf(compare) })),
        ...operation.success.flatMap(requiredRights),
        ...operation.failure.flatMap(requiredRights),
      ];
    default:
      return unreachable(operation);
  }
}

/** Whether the end of one of its ranges does not follow the start. */
export function hasEmptyRange(operation: KvOperation): boolean {
  const isEmpty = ({ key, rangeEnd = "\0" }: { readonly key: string; readonly rangeEnd?: string }): boolean =>
    rangeEnd !== "\0" && rangeEnd <= key;
  if (operation.op !== "txn") return isEmpty(operation);
  return operation.compares.some(isEmpty) || [...operation.success, ...operation.failure].some(hasEmptyRange);
}

/** A setting that is on or off, with the periods in which it was changed. */
class Toggle {
  readonly #ons: Window[] = [];
  readonly #offs: Window[] = [];

  switch(isOn: boolean, window: Window): void {
    (isOn ? this.#ons : this.#offs).push(window);
  }

  /** Returns true if it may have been on at some time in the period. */
  mayBeOn({ from, to }: Window): boolean {
    return this.#ons.some((on) => on.from <= to && !this.#offs.some((off) => off.from > on.to && off.to < from));
  }

  /** Returns true if it was certainly on during the whole period. */
  isCertainlyOn({ from, to }: Window): boolean {
    return this.#ons.some((on) => on.to < from && !this.#offs.some((off) => off.from <= to && off.to > on.from));
  }
}

interface Grant {
  readonly role: string;
  readonly bit: Access;
  readonly interval: KeyInterval;
  readonly toggle: Toggle;
}

export class RightsModel {
  readonly #enabled = new Toggle();
  /** By user and role. */
  readonly #roles = new Map<string, { readonly user: string; readonly role: string; readonly toggle: Toggle }>();
  readonly #grants = new Map<string, Grant>();

  /** Changes must be added in the order of their requests, without those that were refused. */
  change(operation: AuthOperation, window: Window): void {
    switch (operation.change) {
      case "enable":
        this.#enabled.switch(true, window);
        return;
      case "grantRole":
      case "revokeRole":
        this.#roleOf(operation.user, operation.role).switch(operation.change === "grantRole", window);
        return;
      case "grantRange":
        this.#grant(operation, "read").switch(operation.right !== "write", window);
        this.#grant(operation, "write").switch(operation.right !== "read", window);
        return;
      case "revokeRange":
        for (const bit of ["read", "write"] as const) this.#grant(operation, bit).switch(false, window);
        return;
      case "addUser":
      case "changePassword":
      case "addRole":
        return;
      default:
        unreachable(operation);
    }
  }

  /** Returns true if authentication may have been disabled at some time in the period. */
  mayBeOff(window: Window): boolean {
    return !this.#enabled.isCertainlyOn(window);
  }

  /** Returns true if authentication may have been enabled at some time in the period. */
  mayBeEnabled(window: Window): boolean {
    return this.#enabled.mayBeOn(window);
  }

  /** Returns false if the user certainly never had the right in the period. */
  mayHave(user: string, need: RequiredRight, window: Window): boolean {
    return this.#covers(user, need, (toggle) => toggle.mayBeOn(window));
  }

  /** Returns true if the user certainly had the right during the whole period. */
  certainlyHas(user: string, need: RequiredRight, window: Window): boolean {
    return this.#covers(user, need, (toggle) => toggle.isCertainlyOn(window));
  }

  #covers(user: string, need: RequiredRight, counts: (toggle: Toggle) => boolean): boolean {
    const roles = [...this.#roles.values()].filter((held) => held.user === user && counts(held.toggle));
    const names = new Set(roles.map(({ role }) => role));
    if (names.has("root")) return true;
    const granted = [...this.#grants.values()]
      .filter(({ role, bit, toggle }) => bit === need.bit && names.has(role) && counts(toggle))
      .map(({ interval }) => interval);
    return isCovered(need, granted);
  }

  #roleOf(user: string, role: string): Toggle {
    const name = JSON.stringify([user, role]);
    const known = this.#roles.get(name) ?? { user, role, toggle: new Toggle() };
    this.#roles.set(name, known);
    return known.toggle;
  }

  #grant(range: { readonly role: string; readonly key: string; readonly rangeEnd?: string }, bit: Access): Toggle {
    const interval = intervalOf(range);
    const name = JSON.stringify([range.role, bit, interval.from, interval.to]);
    const known = this.#grants.get(name) ?? { role: range.role, bit, interval, toggle: new Toggle() };
    this.#grants.set(name, known);
    return known.toggle;
  }
}

/** Starts at the first key and repeatedly continues with the granted interval that reaches farthest. */
export function isCovered(wanted: KeyInterval, granted: readonly KeyInterval[]): boolean {
  let at = wanted.from;
  for (;;) {
    let reached = at;
    for (const { from, to } of granted) {
      if (from > at) continue;
      if (to === undefined) return true;
      if (to > reached) reached = to;
    }
    if (wanted.to !== undefined && reached >= wanted.to) return true;
    if (reached === at) return false;
    at = reached;
  }
}
