/*
 * Divides the work of a search among the scopes. Work is counted in events, never in time, so the turns are the same on
 * every machine. The scope that is most behind its share has the next turn. A scope whose runs still reach new coverage
 * points gets up to one and a half times its share.
 */
import type { ScopeName } from "../../../scenarios/plan/step-plan.ts";

interface Share {
  readonly percent: number;
  /** About the microseconds of one event in the first seconds of a search. */
  readonly eventCost: number;
  /** The events of a typical run, until the search has results. */
  readonly events: number;
  readonly runsPerTurn: number;
  /** The scope starts when the others have done this much work for each percent. */
  readonly delay: number;
}

/** Raft and the store find most of their bugs in the time that V8 needs to compile a whole member. */
const shares: { readonly [Scope in ScopeName]: Share } = {
  raft: { percent: 20, eventCost: 14, events: 500, runsPerTurn: 10, delay: 0 },
  store: { percent: 25, eventCost: 70, events: 100, runsPerTurn: 10, delay: 0 },
  server: { percent: 20, eventCost: 45, events: 650, runsPerTurn: 2, delay: 20_000 },
  cluster: { percent: 35, eventCost: 24, events: 3_000, runsPerTurn: 1, delay: 30_000 },
};

/** A new point raises the share of its scope for about this many turns. */
const noveltyTurns = 10;

interface Account {
  readonly scope: ScopeName;
  /** The work so far, divided by the share. */
  used: number;
  runs: number;
  events: number;
  /** From 0 to 1. */
  novelty: number;
}

export class ScopeTurns {
  readonly #accounts: readonly Account[];
  readonly #points = new Set<number>();

  constructor(scopes: readonly ScopeName[]) {
    this.#accounts = scopes.map((scope) => {
      const { delay, events } = shares[scope];
      return { scope, used: delay, runs: 1, events, novelty: 0 };
    });
  }

  /** Results arrive many turns later, so a turn is charged with the average of the earlier runs. */
  next(): { readonly scope: ScopeName; readonly runs: number } {
    const account = this.#accounts.reduce((a, b) => (b.used < a.used ? b : a));
    const { percent, eventCost, runsPerTurn } = shares[account.scope];
    const work = (runsPerTurn * eventCost * account.events) / account.runs;
    account.used += work / (percent * (1 + account.novelty / 2));
    account.novelty *= 1 - 1 / noveltyTurns;
    return { scope: account.scope, runs: runsPerTurn };
  }

  learn(scope: ScopeName, events: number, points: readonly number[]): void {
    const account = this.#accounts.find((each) => each.scope === scope);
    if (account === undefined) return;
    const known = this.#points.size;
    for (const point of points) this.#points.add(point);
    if (this.#points.size > known) account.novelty = 1;
    account.runs += 1;
    account.events += events;
  }
}
