/*
 * Which writes of a key had seen which others, as far as a history proves it. The promise "causal-convergence" orders
 * only those. Source: Lamport's "happened before", with a node as the process.
 *
 * A write has seen another one if its node had returned that value, or had acknowledged that write, before the write
 * began. The relation is transitive. Three things are no proof:
 *
 * - An answer before a restart. n1 shows a value of n2 that it has only in memory, restarts, and takes a write. That write
 *   is concurrent with the value.
 * - An answer of another node, even to the same client.
 * - A read of a missing key. It names no delete, and Yjs hides a value while its successor still waits for a dependency.
 */
import { type RegisterCall, type RegisterHistory, RegisterWrites, type Write } from "./writes.ts";

/** One step of a proof: `write` had seen `seen`, because its node had answered `sighting`. */
export interface Link {
  readonly seen: RegisterCall;
  /** A read of the value, or else `seen` itself. */
  readonly sighting: RegisterCall;
  readonly write: RegisterCall;
}

/** An acknowledged write that rules out a final answer. */
export interface Loss {
  readonly write: RegisterCall;
  /** From the source of the answer to the write. Empty: the key is missing, and no call has deleted it. */
  readonly proof: readonly Link[];
}

export class CausalOrder {
  readonly writes: RegisterWrites;
  /** By write: the answers that prove that a node has it. */
  readonly #sightings = new Map<RegisterCall, RegisterCall[]>();
  readonly #restarts: ReadonlyMap<string, readonly { readonly at: number }[]>;

  constructor(history: RegisterHistory) {
    this.writes = new RegisterWrites(history);
    this.#restarts = Map.groupBy(history.restarts ?? [], ({ member }) => member);
    for (const key of this.writes.keys) {
      for (const { op } of this.writes.of(key)) this.#sightings.set(op, op.outcome === "ok" ? [op] : []);
    }
    for (const read of history.calls) {
      const [shown] = read.answer?.op === "range" ? read.answer.kvs : [];
      const write = shown && this.writes.writerOf(shown.key, shown.value);
      if (write !== undefined && write.call < read.ret) this.#sightings.get(write)?.push(read);
    }
  }

  /**
   * Returns undefined if the key may end with this answer. Another check reports a value that no call has written.
   *
   * @param value undefined: the key is missing
   */
  lossBy(key: string, value: string | undefined): Loss | undefined {
    // A delete after a delete leaves the key missing too.
    const rivals = this.writes.acknowledged(key).filter((write) => write.value !== value);
    const sources = this.writes.of(key).filter((write) => write.value === value);
    const last = rivals.at(-1);
    if (last === undefined) return undefined;
    if (sources.length === 0) return value === undefined ? { write: last.op, proof: [] } : undefined;
    let loss: Loss | undefined;
    for (const source of sources.toReversed()) {
      const links = this.#followersOf(key, source);
      const rival = rivals.find(({ op }) => links.has(op));
      if (rival === undefined) return undefined;
      loss ??= { write: rival.op, proof: proofOf(rival.op, links) };
    }
    return loss;
  }

  /** Whether an acknowledged write had seen a write that this function pairs with it. */
  hasOverwrite(isPair: (seen: RegisterCall, write: RegisterCall) => boolean): boolean {
    return this.writes.keys.some((key) =>
      this.writes
        .of(key)
        .some((source) =>
          [...this.#followersOf(key, source).keys()].some((it) => it.outcome === "ok" && isPair(source.op, it)),
        ),
    );
  }

  /** The writes that had seen the source, each with the last step of its proof. */
  #followersOf(key: string, source: Write): Map<RegisterCall, Link> {
    const links = new Map<RegisterCall, Link>();
    /** By process: its first answer that shows the source or one of its followers. */
    const firsts = new Map<string, Omit<Link, "write">>();
    const spread = (seen: RegisterCall): void => {
      for (const sighting of this.#sightings.get(seen) ?? []) {
        const process = this.#processAt(sighting.member, sighting.call);
        if (sighting.ret < (firsts.get(process)?.sighting.ret ?? Infinity)) firsts.set(process, { seen, sighting });
      }
    };
    spread(source.op);
    // A write begins before each answer that shows it, so one pass in the order of the calls finds all chains.
    for (const { op: write } of this.writes.of(key)) {
      // A write with an unknown outcome can arrive after a restart. Only its first sighting bounds its time.
      const doneAt = (this.#sightings.get(write) ?? []).reduce((first, { ret }) => Math.min(first, ret), Infinity);
      const first = doneAt === Infinity ? undefined : firsts.get(this.#processAt(write.member, doneAt));
      if (first === undefined || first.sighting.ret > write.call) continue;
      links.set(write, { ...first, write });
      spread(write);
    }
    return links;
  }

  /** Equal for two positions unless the member has restarted between them. */
  #processAt(member: string, position: number): string {
    return `${member} ${this.#restarts.get(member)?.findLastIndex(({ at }) => at < position) ?? -1}`;
  }
}

function proofOf(write: RegisterCall, links: ReadonlyMap<RegisterCall, Link>): Link[] {
  const proof: Link[] = [];
  for (let link = links.get(write); link !== undefined; link = links.get(link.seen)) proof.unshift(link);
  return proof;
}
