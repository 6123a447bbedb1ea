/*
 * The random values from which operations and steps are built. A run uses only a few keys, leases and users, so that
 * its operations affect each other. Ranges begin and end at these keys. A key, a range or a revision often repeats the
 * previous one, because many paths of core run only for two requests with the same argument.
 */
import type { Random } from "../../../../core/index.ts";
import { allKeys } from "../../../../scenarios/history/etcd-model/kv.ts";
import { oneOf, someOf, withProbability } from "../../../../scenarios/random-values.ts";
import type { ModelState } from "../model/state.ts";
import type { Caller, MemberName, StoreSetup } from "../plan.ts";

export interface WorldView {
  readonly setup: Pick<StoreSetup, "n2">;
  /** The model after the last committed entry. */
  state(): ModelState;
}

/** A value whose optional fields are still being chosen. */
export type Draft<Value> = { -readonly [Field in keyof Value]: Value[Field] };

/** In byte order. Neighbours, prefixes of each other, and the smallest and largest bytes. */
const borderKeys = ["\0", "a", "a\0", "a1", "a\xff", "b", "b2", "c", "\x80", "\xff", "\xff\xff"];
const plainKeys = ["a", "b", "c", "d", "e", "f", "g", "h"];

type Keys = { readonly key: string; readonly rangeEnd?: string };

export class Choices {
  readonly random: Random;
  readonly #world: WorldView;
  readonly #keys: readonly string[];
  readonly #leases: readonly string[];
  readonly #favourite: MemberName;
  readonly #tokenPercent: number;
  readonly #largeValuePercent: number;
  readonly #repeatPercent: number;
  readonly #last: { key?: string; range?: Keys; revision?: number } = {};

  constructor(random: Random, world: WorldView) {
    this.random = random;
    this.#world = world;
    const keys = oneOf(random, [2, 3, 4, 6, 8]);
    this.#keys = this.percent(30) ? someOf(random, borderKeys, keys) : plainKeys.slice(0, keys);
    this.#leases = ["1", "2", "9223372036854775807", "300", "-5", "-9223372036854775808", "7", "8"].slice(
      0,
      oneOf(random, [1, 2, 3, 8]),
    );
    this.#favourite = oneOf(random, ["n1", "n2"]);
    this.#tokenPercent = oneOf(random, [0, 50, 90]);
    this.#largeValuePercent = this.percent(10) ? 10 : 0;
    this.#repeatPercent = oneOf(random, [0, 20, 45]);
  }

  get state(): ModelState {
    return this.#world.state();
  }

  percent(percent: number): boolean {
    return withProbability(this.random, percent);
  }

  /** Returns undefined for an empty list. */
  anyOf<Item>(items: readonly Item[]): Item | undefined {
    return items.length === 0 ? undefined : items[this.random.below(items.length)];
  }

  /** Returns 0 to `max` items. */
  listOf<Item>(max: number, item: () => Item): Item[] {
    const items: Item[] = [];
    for (let left = this.random.below(max + 1); left > 0; left--) items.push(item());
    return items;
  }

  member(): MemberName {
    if (this.#world.setup.n2 === undefined) return "n1";
    return this.percent(50) ? this.#favourite : oneOf(this.random, ["n1", "n2"]);
  }

  key(): string {
    this.#last.key = this.#maybe(this.#last.key) ?? this.#anyKey();
    return this.#last.key;
  }

  /** At most that many different keys. */
  someKeys(count: number): readonly string[] {
    return someOf(this.random, this.#keys, Math.min(count, this.#keys.length));
  }

  #anyKey(): string {
    return (this.percent(15) ? this.anyOf(this.state.kv.changes)?.key : undefined) ?? this.anyOf(this.#keys) ?? "a";
  }

  #maybe<Value>(last: Value | undefined): Value | undefined {
    return this.percent(this.#repeatPercent) ? last : undefined;
  }

  /** One key, all keys, the keys from one on, or the keys between two. A few ranges are empty. */
  range(singlePercent: number): Keys {
    if (this.percent(singlePercent)) return { key: this.key() };
    this.#last.range = this.#maybe(this.#last.range) ?? this.#interval();
    return this.#last.range;
  }

  /** A range that does not depend on earlier choices. */
  otherRange(): Keys {
    return this.#interval(this.#anyKey());
  }

  #interval(key = this.key()): Keys {
    if (this.percent(50)) return this.percent(50) ? allKeys : { key, rangeEnd: "\0" };
    const other = this.#anyKey();
    if (key < other || this.percent(8)) return { key, rangeEnd: other };
    return { key: other, rangeEnd: key === other ? `${key}\xff` : key };
  }

  value(): string {
    if (this.percent(this.#largeValuePercent)) return "v".repeat(oneOf(this.random, [127, 128, 1_100, 4_200]));
    return this.percent(5) ? "" : `v${this.random.below(100)}`;
  }

  /** A distance from the current revision. It often leads to the compact revision or a neighbour of it. */
  revisionBack(): number {
    const { revision } = this.state.kv;
    this.#last.revision = this.#maybe(this.#last.revision) ?? revision - this.#anyRevisionBack();
    // A restore may have lowered the revision.
    return Math.max(0, revision - this.#last.revision);
  }

  #anyRevisionBack(): number {
    const { revision, compactRevision } = this.state.kv;
    const readable = revision - compactRevision;
    if (this.percent(35)) return Math.max(0, readable + oneOf(this.random, [-1, 0, 0, 0, 1]));
    return this.random.below(1 + (this.percent(50) ? readable : Math.min(readable, 2)));
  }

  /** At least 1, and at most the next revision. */
  revision(): number {
    return Math.max(1, this.state.kv.revision - (this.percent(8) ? -1 : this.revisionBack()));
  }

  lease(existingPercent = 90): string {
    return (
      (this.percent(existingPercent) ? this.anyOf(this.state.kv.leases) : undefined) ?? this.anyOf(this.#leases) ?? "1"
    );
  }

  user(): string {
    return oneOf(this.random, ["alice", "alice", "alice", "alice", "bob", "bob", "root", "zoë"]);
  }

  role(): string {
    return oneOf(this.random, ["r1", "r1", "r1", "r1", "r2", "r2", "root"]);
  }

  caller(rootPercent: number): Caller {
    if (this.state.auth.users.size === 0 || this.percent(3)) return {};
    if (this.percent(rootPercent)) return { user: "root" };
    const user = this.user();
    return this.percent(this.#tokenPercent) ? { user, token: this.percent(80) ? "simple" : "signed" } : { user };
  }
}
