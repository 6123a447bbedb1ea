/*
 * The rules of the promise `raft`, on short sequences of states: those that break each rule, and similar ones that a
 * correct server can have.
 */

import { describe, expect, test } from "vitest";
import { raft } from "../../../../scenarios/run/checks/invariants.ts";
import { Invariants } from "../../../../scenarios/run/invariants/invariants.ts";
import type { RaftState } from "../../../../scenarios/run/invariants/observed.ts";
import { RaftWatch } from "../../../../scenarios/run/invariants/raft/raft-watch.ts";

/** `log` has the terms of the entries, and null for a compacted one. */
type Change = Partial<Omit<RaftState, "termAt" | "lastIndex">> & { readonly log?: readonly (number | null)[] };
/** The node changes some fields, or something happens to it. "cut": a kill ends its callback. */
type Step = readonly [node: number, change: Change | "restart" | "damage" | "cut"];

function watchOf(steps: readonly Step[], { nodes = 3, except = "", silent = [0] } = {}) {
  const names = Array.from({ length: nodes }, (_, at) => `n${at + 1}`);
  const watch = new RaftWatch({ names, nowMs: () => 0, excepts: (rule) => rule === except });
  const states = new Map<number, Change>();
  for (const [id, change] of [...names.map((_, at): Step => [at + 1, {}]), ...steps]) {
    if (silent.includes(id)) continue;
    if (change === "cut") watch.note(`n${id}`, undefined);
    else if (typeof change === "string") watch.started(`n${id}`, change === "damage");
    else {
      const state = { id, term: 0, vote: null, isLeader: false, commit: 0, ...states.get(id), ...change };
      const { log = [] } = state;
      states.set(id, state);
      watch.note(`n${id}`, { ...state, lastIndex: log.length, termAt: (index: number) => log[index - 1] });
    }
  }
  return watch;
}

function violationOf(...given: Parameters<typeof watchOf>) {
  const conclusion = watchOf(...given).conclude();
  return conclusion.type === "violated" ? conclusion.violations[0] : undefined;
}

const elect = (leader: number, term: number, ...voters: number[]): Step[] => [
  [leader, { term, vote: leader, isLeader: false }],
  ...voters.map((voter): Step => [voter, { term, vote: leader, isLeader: false }]),
  [leader, { isLeader: true }],
];
/** n1 and n2 have entry 1. */
const committed: Step[] = [...elect(1, 1, 2), [1, { log: [1] }], [2, { log: [1] }], [1, { commit: 1 }]];
const stored = (term: number, vote: number | null, lastIndex: number): Change => ({
  stored: { term, vote, lastIndex },
});
/** Figure 8 of the Raft paper: n1 leads term 3 and has replicated its entry of term 1, while n3 has one of term 2. */
const figure8: Step[] = [
  ...elect(1, 1, 2),
  [1, { log: [1] }],
  ...elect(3, 2, 2),
  [3, { log: [2] }],
  ...elect(1, 3, 2),
  [2, { log: [1] }],
];
/** n3 has three entries of term 1, but the others have committed entry 2 of term 2. */
const diverged: Step[] = [
  ...elect(3, 1, 1, 2),
  [3, { log: [1, 1, 1] }],
  ...elect(1, 2, 2),
  [1, { log: [2, 2] }],
  [2, { log: [2, 2] }],
  [1, { commit: 2 }],
  [3, { term: 2, vote: null, isLeader: false }],
];

const broken: { readonly [rule: string]: readonly Step[] } = {
  "term-fell": [...committed, [2, { term: 0 }]],
  "term-not-durable": [...committed, [2, { term: 2, vote: null }], [2, "restart"], [2, { term: 1, vote: 1 }]],
  "voted-twice": [
    [2, { term: 1, vote: 1 }],
    [2, { vote: 3 }],
  ],
  "vote-not-durable": [...committed, [1, "restart"], [1, { vote: null, isLeader: false }]],
  "two-leaders": [...committed, [3, { term: 1, vote: 3, isLeader: true }]],
  "elected-without-quorum": elect(1, 1),
  "leader-incomplete": [...committed, ...elect(3, 2, 2)],
  "commit-without-quorum": [...elect(1, 1, 2), [1, { log: [1], commit: 1 }]],
  "committed-differs": [...figure8, [1, { log: [1, 3] }], [2, { log: [1, 3] }], [1, { commit: 2 }], [3, { commit: 1 }]],
  "log-term-fell": [...diverged, [3, { log: [null, null, 1], commit: 2 }]],
  "committed-entry-removed": [...committed, [2, { log: [] }]],
  "committed-entry-lost": [...committed, [2, { log: [null] }], [2, "restart"], [2, { log: [] }]],
  "electable-without-entry": [...figure8, [1, { commit: 1 }]],
  "state-differs": [...committed, [1, { applied: 1, hash: "a" }], [2, { applied: 1, hash: "b" }]],
};

describe.each(Object.keys(raft.parts ?? {}))("the rule %s", (rule) => {
  const steps = broken[rule] ?? expect.unreachable("each rule has a case");
  test("is broken by its case", () => expect(violationOf(steps)?.rule).toBe(rule));
  test("holds before the last step", () => expect(violationOf(steps.slice(0, -1))).toBeUndefined());
  test("can be excluded", () => expect(violationOf(steps, { except: rule })?.rule).not.toBe(rule));
});

test.each<readonly [string, readonly Step[]]>([
  ["a candidate that has lost votes for another", [[3, { term: 1, vote: 3 }], ...elect(1, 1, 3)]],
  ["a node records the leader as its vote", [[3, { term: 1, vote: 2 }], ...elect(1, 1, 2), [3, { vote: 1 }]]],
  ["a voter leaves the term in the callback of its vote", [[2, { term: 2 }], ...elect(1, 1)]],
  ["a kill ends the callback of a vote and of an append", [[2, "cut"], ...elect(1, 1), [1, { log: [1], commit: 1 }]]],
  [
    "late votes elect a leader after a later term has committed",
    [
      [3, { term: 1, vote: 3 }],
      [2, { term: 1, vote: 3 }],
      ...elect(1, 2, 2),
      [1, { log: [2] }],
      [2, { log: [2] }],
      [1, { commit: 1 }],
      [3, { isLeader: true }],
    ],
  ],
  [
    "a node shows its initial values while it starts",
    [...committed, [2, "restart"], [2, { term: 0, vote: null, log: [] }], [2, { term: 1, vote: 1, log: [1] }]],
  ],
  [
    "a power loss takes what was not stored",
    [
      [2, { term: 1, vote: 1, log: [1], ...stored(0, null, 0) }],
      [2, { term: 2, ...stored(1, null, 0) }],
      [2, "restart"],
      [2, { term: 1, vote: null, log: [] }],
    ],
  ],
  [
    "a leader commits before its own write, and loses it",
    [
      ...elect(1, 1, 2),
      [1, { log: [1], ...stored(1, 1, 0) }],
      [2, { log: [1] }],
      [1, { commit: 1 }],
      [1, "restart"],
      [1, { log: [], commit: 0, isLeader: false, stored: undefined }],
      ...elect(3, 2, 1),
    ],
  ],
  [
    "a leader counts its own vote early, and loses it",
    [
      [1, stored(0, null, 0)],
      ...elect(1, 1, 2),
      [1, "restart"],
      [1, { term: 1, vote: 3, isLeader: false, ...stored(1, 3, 0) }],
      ...elect(3, 1),
    ],
  ],
  [
    "the disk still has the entry that a node has replaced",
    [
      ...figure8,
      [3, stored(2, 3, 1)],
      [1, { log: [1, 3] }],
      [2, { log: [1, 3] }],
      [1, { commit: 2 }],
      [3, { term: 3, vote: null, isLeader: false, log: [1] }],
      [3, "restart"],
      [3, { term: 2, vote: 3, log: [2] }],
    ],
  ],
  [
    "a removed node joins again without its state",
    [
      [1, { voters: [1, 2, 3] }],
      ...committed,
      [1, { voters: [1, 3] }],
      [2, { term: 0, vote: null, log: [] }],
      [1, { voters: [1, 2, 3] }],
    ],
  ],
  ...[0, -1].map((none): readonly [string, readonly Step[]] => [
    `termAt returns ${none} for a compacted entry`,
    [...committed, [2, { log: [none] }], [1, { log: [none, 1] }], [1, "restart"], [1, { isLeader: false }]],
  ]),
  [
    "a leader replaces entries that really have the term 0",
    [
      [3, { term: 1, log: [0, 0, 0] }],
      ...elect(1, 1, 2),
      [1, { log: [0, 1, 1] }],
      [2, { log: [0, 1, 1] }],
      [1, { commit: 3 }],
      [3, { log: [0, 1] }],
    ],
  ],
  ["a snapshot replaces conflicting entries", [...diverged, [3, { log: [null, 2], commit: 2 }]]],
  [
    "a node keeps the entries that continue a snapshot",
    [...diverged, [1, { log: [2, 2, 2] }], [2, { log: [2, 2, 2] }], [2, { log: [null, null, 2], commit: 2 }]],
  ],
  [
    "a node removes conflicting entries after it has saved a snapshot, and only then commits it",
    [...diverged, [3, { log: [null, 2, 1] }], [3, { log: [null, 2], commit: 2 }]],
  ],
  ["a node joins again with another id", [...committed, [2, "restart"], [2, { id: 7, term: 1, vote: null, log: [] }]]],
  ["a damaged node has lost its vote and its log", [...committed, [2, "damage"], [2, { vote: null, log: [] }]]],
])("no rule is broken if %s", (_, steps) => {
  expect(violationOf(steps)).toBeUndefined();
});

test("a late message of a deposed leader may replace an entry that others have committed", () => {
  const steps: Step[] = [
    ...elect(1, 1, 2, 3),
    [1, { log: [1] }],
    [2, { log: [1] }],
    ...elect(5, 2, 3, 4),
    [5, { log: [2] }],
    ...elect(1, 3, 3, 4),
    ...[1, 3, 4].map((node): Step => [node, { log: [1, 3] }]),
    [1, { commit: 2 }],
    [2, { term: 2, vote: null, log: [2] }],
  ];
  expect(violationOf(steps, { nodes: 5 })).toBeUndefined();
});

test.each<readonly [string, readonly Step[]]>([
  ["a snapshot that shows its term", [[3, { log: [null, 2, 1], commit: 2 }]]],
  [
    "a snapshot that a restart loads",
    [
      [3, "restart"],
      [3, { log: [null, 2, 1] }],
    ],
  ],
  ["an append", [[2, { log: [2, 2, 1] }]]],
])("the terms of a log must not fall after %s", (_, steps) => {
  expect(violationOf([...diverged, ...steps])).toMatchObject({
    rule: "log-term-fell",
    text: expect.stringContaining("has entry 2 of term 2 in its log or its snapshot, and after it entry 3 of term 1"),
  });
});

test("a vote or an entry that is not stored does not count for a majority", () => {
  expect(violationOf([[2, stored(0, null, 0)], ...elect(1, 1, 2)])?.rule).toBe("elected-without-quorum");
  const early: Step[] = [...elect(1, 1, 2), [2, { log: [1], ...stored(1, 1, 0) }], [1, { log: [1], commit: 1 }]];
  expect(violationOf(early)?.rule).toBe("commit-without-quorum");
});

test("a joint configuration needs both majorities", () => {
  const joint: Step = [1, { voters: [1, 2], outgoingVoters: new Set([1, 3]) }];
  expect(violationOf([joint, ...elect(1, 1, 2)])?.rule).toBe("elected-without-quorum");
  expect(violationOf([joint, ...elect(1, 1, 2, 3)])).toBeUndefined();
});

test("a finding names the field that a correct server may lack", () => {
  expect(violationOf(committed, { nodes: 5 })?.remedy).toContain("add voters");
  const voters = [1, 2, 3, 4, 5].map((node): Step => [node, { voters: [1, 2, 3] }]);
  expect(violationOf([...voters, ...committed], { nodes: 5 })).toBeUndefined();
  expect(violationOf(broken["committed-entry-lost"] ?? [])?.remedy).toContain("add stored");
});

test("a finding names the nodes and the entry, and has the changes that led to it", () => {
  const { text, changes = [] } = violationOf([...figure8, [1, { commit: 1 }]]) ?? expect.unreachable();
  expect(text).toBe(
    "n3 lacks entry 1 of term 1, which n1 committed in term 3, but can win an election: its log ends with entry 1 of term 2, so n1, n2, n3 would vote for it",
  );
  expect(changes.map((it) => `${it.node} ${it.text}`)).toEqual([
    "n1 becomes the leader of term 1",
    "n1 appends entry 1 of term 1",
    "n3 becomes the leader of term 2",
    "n3 appends entry 1 of term 2",
    "n1 becomes the leader of term 3",
    "n2 appends entry 1 of term 1",
    "n1 commits entry 1",
  ]);
});

test("the rules that could not apply are listed", () => {
  const { gaps = [] } = watchOf([[1, { voters: [1, 2, "n3"] }], ...committed, [3, "damage"]]).conclude();
  expect(gaps.map(({ name }) => name)).toEqual(["state-differs", "raft at damaged nodes", "raft's majorities"]);
  expect(watchOf([]).conclude().type).toBe("notTested");
});

test.each<readonly [Change, string]>([
  [{ vote: -1 }, 'its vote "-1" is none of the ids 1, 2, 3'],
  [{ id: 1 }, 'its id "1" is also that of n1'],
  [{ term: Number.NaN }, "term is NaN"],
  [{ hash: 1, log: [1], commit: 1 }, "applied is missing"],
])("the state %j is a mistake", (change, message) => {
  expect(() => watchOf([[2, change]])).toThrow(message);
});

test("a lost snapshot is found if termAt returns 0 for its entries", () => {
  const steps: Step[] = [...committed, [2, { log: [0], commit: 1 }], [2, "restart"], [2, { log: [], commit: 0 }]];
  expect(violationOf(steps)?.rule).toBe("committed-entry-lost");
});

test("a loss at a node that was removed and added again is listed", () => {
  const back: Step[] = [[1, { voters: [1, 2, 3] }], ...committed, [1, { voters: [1, 3] }], [1, { voters: [1, 2, 3] }]];
  const gapsOf = (steps: readonly Step[]) => (watchOf(steps).conclude().gaps ?? []).map(({ name }) => name);
  expect(gapsOf(back)).toEqual(["state-differs"]);
  expect(gapsOf([...back, [2, { log: [] }]])).toEqual(["state-differs", "raft at removed nodes"]);
});

test("a state without the field vote is a mistake, and so is a leader before any vote", () => {
  const state = { id: 1, term: 1, isLeader: false, commit: 0, lastIndex: 0, termAt: () => null };
  const note = (fields: object) => () => watchOf([]).note("n1", { ...state, ...fields });
  expect(note({ votedFor: 1 })).toThrow("vote is missing");
  expect(note({ vote: 1, stored: { term: 1, lastIndex: 0 } })).toThrow("stored.vote is missing");
  expect(note({ vote: undefined })).not.toThrow();
  expect(note({ vote: undefined, isLeader: true })).toThrow("no node has ever shown a vote");
  expect(violationOf([[1, { term: 1, isLeader: true }]], { nodes: 1 })).toBeUndefined();
});

describe("a node that shows no state", () => {
  const viaThird: Step[] = [...elect(1, 1, 3), [1, { log: [1], commit: 1 }]];
  const voters = (ids: number[], ...nodes: number[]) => nodes.map((node): Step => [node, { voters: ids }]);
  const five = voters([1, 2, 3, 4, 5], 1, 2, 4, 5);

  test.each<readonly [string, readonly Step[], number]>([
    ["may have voted and stored an entry", viaThird, 3],
    [
      "may be the leader that another records as its vote",
      [
        [1, { term: 1, vote: 2 }],
        [1, { vote: 3 }],
      ],
      3,
    ],
    ["may have committed with other voters", [...five, [1, { term: 1, vote: 3, log: [1], commit: 1 }]], 5],
    ["may have removed a voter", [...five, [2, { term: 1, vote: 3 }], ...voters([1, 3, 4, 5], 1), [2, { term: 0 }]], 5],
  ])("%s", (_, steps, nodes) => {
    expect(violationOf(steps, { nodes, silent: [3] })).toBeUndefined();
  });

  test("is listed with the remedy", () => {
    const { type, gaps = [], parts } = watchOf(viaThird, { silent: [3] }).conclude();
    expect([type, gaps[0]?.name, gaps[0]?.reason]).toEqual([
      "holds",
      "raft at n3",
      expect.stringContaining("add voters"),
    ]);
    expect(parts?.filter((part) => part.startsWith("raft at"))).toEqual(["raft at n1", "raft at n2"]);
  });

  test("may show its vote only after the election", () => {
    const watch = watchOf(viaThird, { silent: [3] });
    watch.note("n3", { id: 3, term: 1, vote: 1, isLeader: false, commit: 0, lastIndex: 1, termAt: () => 1 });
    expect(watch.conclude()).toMatchObject({ type: "holds", gaps: [{ name: "state-differs" }] });
  });

  test("hides no rule if voters shows that it is a proxy", () => {
    for (const [rule, steps] of Object.entries(broken))
      expect(violationOf([...voters([1, 2, 3], 1, 2, 3), ...steps], { nodes: 4, silent: [4] })?.rule).toBe(rule);
    expect(violationOf(committed, { nodes: 4, silent: [4] })).toBeUndefined();
  });

  test("leaves raft untested if only one node shows a state, unless that is the sole voter", () => {
    const gaps = [{ name: "raft at n2" }, { name: "raft at n3" }];
    expect(watchOf(viaThird, { silent: [2, 3] }).conclude()).toMatchObject({ type: "notTested", gaps });
    expect(watchOf([...voters([1], 1), ...viaThird], { silent: [2, 3] }).conclude().type).toBe("holds");
  });

  test("is listed for the invariants of the store file too", () => {
    const run = { names: ["n1", "n2"], nowMs: () => 0, excepts: () => false, isPaused: () => false };
    const invariants = new Invariants({ ...run, promisesRaft: false, invariants: { any: () => true } });
    invariants.note("n1", {});
    invariants.check("n1");
    const check = invariants.offers.invariants;
    expect("conclude" in check && check.conclude()).toMatchObject({
      type: "holds",
      gaps: [{ name: "own-invariants at n2" }],
    });
  });
});

test("a callback costs a few calls of termAt, however long the log is", () => {
  const watch = new RaftWatch({ names: ["n1"], nowMs: () => 0, excepts: () => false });
  let calls = 0;
  const termAt = (): number => Math.sign(++calls);
  for (let index = 1; index <= 1_000; index++)
    watch.note("n1", { id: 1, term: 1, vote: 1, isLeader: true, commit: index, lastIndex: index, termAt });
  expect(watch.conclude()).toMatchObject({ type: "holds", judged: 1_001 });
  expect(calls).toBeLessThanOrEqual(3_000);
});
