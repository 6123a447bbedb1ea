/*
 * Runs a sequence on three targets at the same time and compares their answers step by step. The two Faultline targets
 * must agree completely; the stock etcd can have the known differences.
 */

import type { MemberConfig } from "../../../../core/index.ts";
import { txnOperationsMax } from "./data-arbitraries.ts";
import { explain } from "./differences.ts";
import { GrpcTarget, ours } from "./grpc-target.ts";
import { printed } from "./messages.ts";
import { notServed, Session } from "./session.ts";
import { SimTarget } from "./sim-target.ts";
import type { Seen, Sequence } from "./steps.ts";
import type { Target } from "./target.ts";

/** The result of a comparison. */
export interface Verdict {
  /** The first step with an unknown difference, as text; undefined if there is none. */
  readonly unexplained: string | undefined;
  /** Number of known differences by entry. */
  readonly explained: ReadonlyMap<string, number>;
}

const commonFlags = [`--max-txn-ops=${txnOperationsMax}`, "--bcrypt-cost=4"];
const config: Partial<MemberConfig> = { txnOperationsMax };

export class Lane {
  readonly #targets: readonly [Target, Target, Target];
  readonly #sessions: readonly [Session, Session, Session];

  #closed = false;

  private constructor(targets: readonly [Target, Target, Target]) {
    this.#targets = targets;
    const [simulated, process, stock] = targets;
    this.#sessions = [new Session(simulated), new Session(process), new Session(stock)];
  }

  /** @param options.members size of the simulated cluster; each process is a single member */
  static async start(options: {
    /** Path of the stock etcd. */
    readonly stock: string;
    readonly members: number;
    readonly seed: number;
    /** The file with the secret of signed tokens. Absent: simple tokens. */
    readonly jwtKey?: string;
  }): Promise<Lane> {
    const { stock, members: size, seed, jwtKey } = options;
    const flags = [
      ...commonFlags,
      ...(jwtKey === undefined ? [] : [`--auth-token=jwt,priv-key=${jwtKey},sign-method=HS256`]),
    ];
    const simulated = await SimTarget.start({ size, seed, config: { ...config, simpleTokens: jwtKey === undefined } });
    const process = await GrpcTarget.start(ours, flags);
    try {
      return new Lane([simulated, process, await GrpcTarget.start(stock, flags)]);
    } catch (error) {
      await process.close();
      throw error;
    }
  }

  /** @throws when a target fails; call {@link restart} before the next comparison */
  async compare(sequence: Sequence): Promise<Verdict> {
    const cleanly = sequence.flat().some((step) => step.do === "call" && step.method === "HashKV");
    let bases = await all(this.#sessions, (session) => session.reset({ cleanly }));
    while (bases.some((base) => base < leastBase)) {
      bases = await all(this.#sessions, (session) => session.reset({ cleanly }));
    }
    const comparableHashes = cleanly && bases.every((base) => base === bases[0]);
    const [simulated, process, stock] = await all(this.#sessions, (session) => session.run(sequence, comparableHashes));
    const explained = new Map<string, number>();
    for (let position = 0; position < Math.max(simulated.length, process.length, stock.length); position++) {
      const own = process[position] ?? nothing;
      const first = simulated[position] ?? nothing;
      const isServed = first.outcome !== notServed || first.step !== own.step;
      const seen = [isServed ? first : own, own, stock[position] ?? nothing] as const;
      const needed = printed(seen[0]) === printed(seen[1]) ? explain(seen[1], seen[2]) : undefined;
      if (needed === undefined) return { unexplained: this.#describe(sequence, seen), explained };
      for (const name of needed) explained.set(name, (explained.get(name) ?? 0) + 1);
    }
    return { unexplained: undefined, explained };
  }

  /**
   * Restarts all targets with empty stores. Does nothing after `close`, because an abandoned comparison can end after
   * it.
   */
  async restart(): Promise<void> {
    if (this.#closed) return;
    await all(this.#targets, (target) => target.restart());
  }

  async close(): Promise<void> {
    this.#closed = true;
    await all(this.#targets, (target) => target.close());
  }

  #describe(sequence: Sequence, seen: readonly [Seen, Seen, Seen]): string {
    const number = Number.parseInt(seen[2].step, 10);
    const step = sequence.flat()[number - 1];
    const lines = seen.map((each, position) => `  ${this.#targets[position]?.name}: ${printed(each)}`);
    return [`step ${number}: ${printed(step)}`, ...lines].join("\n");
  }
}

/**
 * Lowest start revision: a sequence can refer to revisions up to this far before its start, and none may be negative.
 */
const leastBase = 10n;
const nothing: Seen = { step: "nothing", outcome: "nothing" };

function all<Each, Result>(
  [first, second, third]: readonly [Each, Each, Each],
  act: (each: Each) => Promise<Result>,
): Promise<readonly [Result, Result, Result]> {
  return Promise.all([act(first), act(second), act(third)]);
}
