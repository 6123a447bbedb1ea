/*
 * The mistakes that the guard finds in invariants, and the correct invariants that it lets pass.
 */

import { expect, test } from "vitest";
import { InvariantGuard } from "../../../../scenarios/run/invariants/guard.ts";
import type { ObservedNode } from "../../../../scenarios/run/invariants/observed.ts";

class Log {
  readonly #terms = [2, 1];
  copy(): number[] {
    return [...this.#terms];
  }
}

const stateOf = () => ({
  seen: [2, 1],
  leader: "n2",
  owners: {} as { [node: string]: number },
  peers: new Map([["n2", { match: 1 }]]),
  log: new Log(),
  fixed: Object.freeze({ list: Object.freeze([{ term: 1 }]), log: Object.freeze(new Log()) }),
});
type State = ReturnType<typeof stateOf>;
type Look = (state: State, node: ObservedNode) => unknown;

function mistakeOf(look: Look): string | undefined {
  const [guard, state] = [new InvariantGuard(), stateOf()];
  const node = { name: "n1", state, starts: 1, isPaused: false, isDamaged: false };
  try {
    guard.apply("rule", (nodes) => nodes.every((it) => look(it.state as State, it) ?? true), [node]);
  } catch (error) {
    expect(state).toEqual(stateOf());
    return String(error);
  }
  return guard.misspelling(() => false)?.message;
}

test.each<[string, Look, RegExp]>([
  ["sorts a list", ({ seen }) => seen.sort(), /changes a state of a node: it calls sort/],
  ["takes an item", ({ seen }) => seen.pop(), /changes a state/],
  ["clears a map", ({ peers }) => peers.clear(), /it calls clear/],
  ["changes a value of a map", ({ peers }) => [...peers.values()].map((it) => it.match++), /its field match/],
  ["misspells a field", (state) => Object(state).laeder, /field laeder, which no state .* has seen, leader/],
  ["misspells a field in a map", ({ peers }) => Object(peers.get("n2")).mtach, /field mtach/],
  ["misspells a frozen field", ({ fixed }) => Object(fixed).lsit, /field lsit/],
  ["misspells a field below one", ({ fixed }) => fixed.list.map((it) => Object(it).trem), /field trem/],
  ["reads the node for its state", (state, node) => [state.leader, Object(node).leader], /which no node has/],
])("an invariant that %s is a mistake", (_, look, message) => {
  expect(mistakeOf(look)).toMatch(message);
});

test.each<[string, Look]>([
  ["sorts copies", ({ seen, log, peers }) => [seen.toSorted(), log.copy().sort(), [...peers.keys()].sort()]],
  ["looks up keys in a table", ({ owners, leader }, { name }) => [owners[leader], owners[name], owners["a:1"]]],
  ["reads frozen objects", ({ fixed }) => [fixed.log.copy(), Object.entries(fixed.list), { ...fixed }]],
  ["asks for an optional field", (state) => ["lease" in state, Object(state).lease]],
  ["prints or clones a state", (state) => [JSON.stringify(state), structuredClone(state)]],
])("an invariant that %s is none", (_, look) => {
  expect(mistakeOf(look)).toBeUndefined();
});
