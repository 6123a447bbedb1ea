/*
 * The model of a member's storage. A seed gives a list of steps: bulk writes, large deletions, compactions,
 * defragmentations, snapshots and restores. After each step, the member must have exactly the keys of a plain map.
 * Counts and sizes vary over orders of magnitude, because LMDB's rare paths depend on them.
 */
import { deepStrictEqual, ok } from "node:assert";
import { existsSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import * as fc from "fast-check";
import { defaultMemberConfig, textOfBytes } from "../../../../core/index.ts";
import { deleteOf, putOf, rangeOf, txnOf } from "../../../kit/requests.ts";
import { type Situations, StoredMember } from "./stored-member.ts";

/** A number from 1 to 2^bits. Each power of two is equally likely. */
const magnitude = (bits: number): fc.Arbitrary<number> =>
  fc.noBias(fc.integer({ min: 0, max: 16 * bits })).map((power) => Math.round(2 ** (power / 16)));

const writes = fc.record({
  type: fc.constant("write"),
  first: magnitude(10),
  count: magnitude(10),
  /** All values of the step together. */
  bytes: magnitude(12).map((units) => 256 * units),
  perTransaction: magnitude(7).map((divisor) => Math.ceil(256 / divisor)),
});
const deletions = fc.record({
  type: fc.constant("delete"),
  first: fc.oneof(fc.constant(0), magnitude(11)),
  count: fc.oneof(fc.constant(10_000), magnitude(11)),
  /** Only a compaction removes the entries from the backend. */
  compacts: fc.boolean(),
});
const actions = fc.oneof(
  { weight: 6, arbitrary: writes },
  { weight: 4, arbitrary: deletions },
  { weight: 1, arbitrary: fc.record({ type: fc.constant("compact"), keptRevisions: magnitude(6) }) },
  { weight: 1, arbitrary: fc.record({ type: fc.constant("defragment"), meanwhile: fc.oneof(writes, deletions) }) },
  { weight: 1, arbitrary: fc.record({ type: fc.constantFrom("install", "restore") }) },
);
const endings = fc.constantFrom("commit", "commit and restart", "restart", "continue");
const plans = fc.record({
  settings: fc.record({
    segmentBytesMax: magnitude(8).map((kib) => 1_024 * kib),
    snapshotEntries: magnitude(6).map((entries) => 8 * entries),
    snapshotCatchUpEntries: magnitude(4),
    compactionEntriesPerTickMax: magnitude(6).map((entries) => 64 * entries),
  }),
  steps: fc.array(fc.record({ action: actions, ending: endings }), { minLength: 1, maxLength: 10, size: "max" }),
});

type ValueOf<Generated> = Generated extends fc.Arbitrary<infer Value> ? Value : never;
type Action = ValueOf<typeof actions>;

const keyOf = (number: number): string => `key/${String(number).padStart(5, "0")}`;

/** Tells each action to the member and to the map. */
class Model {
  readonly #member: StoredMember;
  readonly #keys = new Map<
    string,
    { readonly value: Buffer; readonly modRevision: number; readonly version: number }
  >();
  #revision = 1;
  #compactRevision = 0;

  constructor(member: StoredMember) {
    this.#member = member;
  }

  async carryOut(action: Action): Promise<void> {
    switch (action.type) {
      case "write":
        return this.#write(action);
      case "delete":
        return this.#delete(action);
      case "compact":
        return this.#compact(this.#revision + 1 - action.keptRevisions);
      case "defragment":
        return this.#member.defragment(() => this.carryOut(action.meanwhile));
      case "install":
        return this.#member.installSnapshot();
      case "restore":
        return this.#member.restoreSnapshot();
    }
  }

  async compare(): Promise<void> {
    const answer = await this.#member.ask(rangeOf("\0", "\0"));
    ok(answer.type === "range");
    const keys = answer.keyValues.map(({ key }) => textOfBytes(key));
    deepStrictEqual(keys.join(), [...this.#keys.keys()].sort().join());
    for (const { key, value, modRevision, version } of answer.keyValues) {
      const expected = this.#keys.get(textOfBytes(key));
      const isEqual =
        expected?.value.equals(value) && expected.modRevision === modRevision && expected.version === version;
      ok(isEqual, `${textOfBytes(key)} differs from the model`);
    }
  }

  async #write({ first, count, bytes, perTransaction }: ValueOf<typeof writes>): Promise<void> {
    const valueBytes = Math.floor(bytes / count);
    const end = first + Math.min(count, 8 * perTransaction);
    for (let from = first; from < end; from += perTransaction) {
      const modRevision = ++this.#revision;
      const success = Array.from({ length: Math.min(perTransaction, end - from) }, (_, position) => {
        const key = keyOf(from + position);
        const value = Buffer.alloc(valueBytes, `${modRevision}${key}`);
        this.#keys.set(key, { value, modRevision, version: (this.#keys.get(key)?.version ?? 0) + 1 });
        return putOf(key, "", { value });
      });
      await this.#member.ask(txnOf({ success }));
    }
  }

  async #delete({ first, count, compacts }: ValueOf<typeof deletions>): Promise<void> {
    const [from, to] = [keyOf(first), keyOf(first + count)];
    const deleted = [...this.#keys.keys()].filter((key) => key >= from && key < to);
    for (const key of deleted) this.#keys.delete(key);
    if (deleted.length > 0) this.#revision++;
    await this.#member.ask(deleteOf(from, to));
    if (!compacts) return;
    // A compaction keeps the tombstones of its own revision.
    await this.#write({ type: "write", first: 0, count: 1, bytes: 1, perTransaction: 1 });
    await this.#compact(this.#revision);
  }

  async #compact(revision: number): Promise<void> {
    if (revision <= this.#compactRevision) return;
    this.#compactRevision = revision;
    await this.#member.ask({ type: "compact", revision, physical: true });
  }
}

async function checkPlan({ settings, steps }: ValueOf<typeof plans>, situations: Situations): Promise<void> {
  // In memory if possible, because a seed makes hundreds of syncs.
  const home = mkdtempSync(join(existsSync("/dev/shm") ? "/dev/shm" : tmpdir(), "faultline-storage-"));
  const config = { ...defaultMemberConfig, txnOperationsMax: 256, ...settings };
  const member = new StoredMember({ home, config, situations });
  const model = new Model(member);
  try {
    await member.start();
    for (const { action, ending } of steps) {
      await model.carryOut(action);
      if (ending === "commit") member.commit();
      else if (ending !== "continue") await member.restart({ commits: ending === "commit and restart" });
      await model.compare();
    }
  } finally {
    await member.kill();
    rmSync(home, { recursive: true });
  }
}

/** @throws at the first seed that fails, with that seed and its plan, shrunk unless `shrinks` is false */
export async function checkSeeds(seeds: { first: number; count: number; shrinks?: boolean }): Promise<Situations> {
  const situations = { commits: 0, shortFiles: 0, removedSegments: 0, replays: 0 };
  const property = fc.property(plans, (plan) => checkPlan(plan, situations));
  const plugins = [fc.unbiased(), fc.defaultReporter({ includeErrorInReport: true })];
  const parameters = { numRuns: 1, noDefaultPlugins: true, plugins, endOnFailure: seeds.shrinks === false };
  for (let seed = seeds.first; seed < seeds.first + seeds.count; seed++)
    await fc.assert(property, { ...parameters, seed });
  return situations;
}

/** For a copy with a planted bug. The arguments are the first seed and the number of seeds. */
export async function run([first, count]: readonly string[]): Promise<number> {
  const situations = await checkSeeds({ first: Number(first), count: Number(count), shrinks: false });
  process.stdout.write(`${JSON.stringify(situations)}\n`);
  return 0;
}
