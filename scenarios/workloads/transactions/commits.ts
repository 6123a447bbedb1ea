/*
 * Finds the kinds of transactions that were tried, but never committed. A database that aborts all of them shows no
 * anomaly, whatever its isolation is.
 */
import type { Judgement } from "../workload.ts";

/** A transaction, as its client has asked for it. */
export interface Attempt {
  readonly hasCommitted: boolean;
  readonly steps: readonly { readonly isWrite: boolean; readonly key: string | number }[];
}

const hasSeveralKeys = (steps: Attempt["steps"]): boolean => steps.some(({ key }) => key !== steps[0]?.key);

interface Kind {
  readonly name: string;
  readonly does: string;
  has(reads: Attempt["steps"], writes: Attempt["steps"]): boolean;
}

const kinds: readonly Kind[] = [
  { name: "multi-key-writes", does: "writes several keys", has: (_reads, writes) => hasSeveralKeys(writes) },
  { name: "multi-key-reads", does: "reads several keys", has: (reads) => hasSeveralKeys(reads) },
  {
    name: "multi-key-updates",
    does: "reads one key and writes another",
    has: (reads, writes) => reads.length > 0 && writes.length > 0 && hasSeveralKeys([...reads, ...writes]),
  },
];

/** Each kind of transaction is a part of the check. */
export function partsOfAttempts(attempts: Iterable<Attempt>): Pick<Judgement, "parts" | "untestedParts"> {
  const [tried, committed] = [new Set<Kind>(), new Set<Kind>()];
  for (const { hasCommitted, steps } of attempts) {
    const [reads, writes] = [steps.filter(({ isWrite }) => !isWrite), steps.filter(({ isWrite }) => isWrite)];
    for (const kind of kinds) if (kind.has(reads, writes)) (hasCommitted ? committed : tried).add(kind);
    if (committed.size === kinds.length) break;
  }
  return {
    parts: kinds.filter((kind) => committed.has(kind)).map(({ name }) => name),
    untestedParts: kinds
      .filter((kind) => tried.has(kind) && !committed.has(kind))
      .map(({ name, does }) => ({
        name,
        reason: `each transaction that ${does} was aborted or got no answer, so their isolation is not tested`,
      })),
  };
}

/** Counts the committed transactions that read a key which any transaction has tried to write. */
export function readersOfWrittenKeys(attempts: readonly Attempt[]): number {
  const written = new Set(attempts.flatMap(({ steps }) => steps.flatMap(({ isWrite, key }) => (isWrite ? key : []))));
  const readsOne = ({ steps }: Attempt): boolean => steps.some(({ isWrite, key }) => !isWrite && written.has(key));
  return attempts.filter((attempt) => attempt.hasCommitted && readsOne(attempt)).length;
}
