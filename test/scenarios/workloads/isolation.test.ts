/*
 * The check of isolation: against a search over all orders, and on a planted anomaly of each kind.
 */
import { expect, test } from "vitest";
import { shown } from "../../../reports/explain/screen.ts";
import { linesOfGaps } from "../../../reports/explain/untested-text.ts";
import { checkHistory } from "../../../reports/files/history/check-history.ts";
import { pageOfHistory } from "../../../reports/files/history/history-page.ts";
import { historyOfText } from "../../../reports/files/history/read-history.ts";
import {
  anomalies,
  type IsolationLevel,
  type IsolationRule,
  implies,
  isolationLevels,
  levelsBeside,
} from "../../../scenarios/workloads/transactions/isolation/levels.ts";
import { repetitions } from "../../kit/repetitions.ts";
import { HistoryRandom } from "../check/generate.ts";
import { someOrderMeets, transactionsOf } from "./all-orders.ts";
import { type Database, type Event, eventsOf, type Step } from "./database.ts";

const read = (text: string) => historyOfText("history", text);
const resultOf = (text: string, level?: IsolationLevel) => checkHistory(read(text), { level }).checks[0];
const jsonOf = (events: Iterable<Event>): string => Array.from(events, (event) => JSON.stringify(event)).join("\n");

const asRegister = ([name, key, value]: Step) =>
  name === "r" ? [name, key, value?.at(-1) ?? null] : ["w", key, value];
const asRegisters = (events: readonly Event[]): string =>
  events.map((event) => JSON.stringify({ ...event, value: event.value.map(asRegister) })).join("\n");

/** Changes a few reads and outcomes in ways that no database would. */
function damaged(events: readonly Event[], random: HistoryRandom): Event[] {
  const change = (step: Step): Step => {
    if (step[0] === "append" || step[2] === null || !random.percent(15)) return step;
    const items = step[2];
    return [
      "r",
      step[1],
      random.pick([items.toReversed(), items.slice(1), [...items, 1 + random.below(4)], [...items, items.length + 1]]),
    ];
  };
  return events.map((event) =>
    event.type === "ok" ? { ...event, type: random.percent(4) ? "fail" : "ok", value: event.value.map(change) } : event,
  );
}

const bestKnown = levelsBeside("serializable");

test("the check agrees with a search over all orders, at each level", () => {
  const weakestBroken = new Set<IsolationLevel | undefined>();
  for (let seed = 1; seed <= repetitions({ short: 400, full: 30_000 }); seed++) {
    const random = new HistoryRandom(seed);
    const generated = [
      ...eventsOf(seed, {
        ...{
          transactions: 3 + random.below(5),
          clients: 2 + random.below(3),
          keys: 2 + random.below(2),
          appendsMax: 99,
        },
        ...{
          stalePercent: random.pick([0, 10, 40]),
          snapshotPercent: random.pick([0, 100]),
          lostPercent: random.pick([0, 30]),
        },
      }),
    ];
    const events = seed % 4 === 0 ? damaged(generated, random) : generated;
    const [transactions, history] = [
      transactionsOf(events),
      historyOfText("history", jsonOf(events), { workload: "list-append" }),
    ];
    const broken = isolationLevels.filter((level) => !someOrderMeets(level, transactions));
    weakestBroken.add(broken.find((level) => bestKnown.includes(level)));
    for (const level of isolationLevels) {
      const [violation] = checkHistory(history, { level }).checks[0]?.violations ?? [];
      expect(violation !== undefined, `seed ${seed}, ${level}: ${violation?.text}`).toBe(broken.includes(level));
      if (violation === undefined) continue;
      const met = levelsBeside(level).filter((it) => implies(level, it) && !broken.includes(it));
      expect(violation.levels?.meets, `seed ${seed}`).toEqual(met);
      expect(broken, `seed ${seed}`).toEqual(expect.arrayContaining([level, ...(violation.levels?.breaks ?? [])]));
    }
  }
  expect(weakestBroken).toEqual(new Set([undefined, ...bestKnown]));
});

const large: Database = {
  transactions: 2_000,
  clients: 10,
  keys: 4,
  appendsMax: 16,
  stalePercent: 0,
  snapshotPercent: 0,
  lostPercent: 30,
};

test.each([
  ["strict-serializable", large],
  ["snapshot-isolation", { ...large, snapshotPercent: 100 }],
] as const)("unknown outcomes cause no false alarm at %s, also in registers", (level, database) => {
  const events = [...eventsOf(1, database)];
  expect(resultOf(jsonOf(events), level)?.verdict).toBe("holds");
  expect(resultOf(asRegisters(events), level)?.verdict).toBe("holds");
});

/** One transaction after the other. A prefix such as "fail " gives another outcome than ok. */
const edn = (...transactions: readonly string[]): string =>
  transactions
    .flatMap((text, process) => {
      const [, type = "ok", steps] = /^(?:(fail|info) )?(.*)$/.exec(text) ?? [];
      return ["invoke", type].map((each) => `{:process ${process}, :type :${each}, :f :txn, :value [${steps}]}`);
    })
    .join("\n");

const writeSkew = edn("[:w :x 1] [:w :y 1]", "[:r :x 1] [:w :y 2]", "[:r :y 1] [:w :x 2]");

const planted: {
  readonly [Rule in Exclude<IsolationRule, "session-cycle" | "unexplained-reads">]: readonly (readonly [
    history: string,
    says: string,
  ])[];
} = {
  "invented-value": [
    [edn("[:append :x 1]", "[:r :x [1 7]]"), "no transaction wrote 7"],
    [edn("[:w :x 1]", "[:r :x 7]"), "no transaction wrote 7"],
  ],
  "repeated-item": [[edn("[:append :x 1]", "[:r :x [1 1]]"), "with 1 twice"]],
  "incompatible-order": [
    [edn("[:append :x 1]", "[:append :x 2]", "[:r :x [1 2]]", "[:r :x [2 1]]"), "line 5 read key :x as [1 2]"],
    [edn("[:append :x 1] [:append :x 2]", "[:r :x [2 1]]"), "appended 1 before 2"],
  ],
  "internal-read": [
    [edn("[:append :x 1] [:r :x []]"), "although it had just appended 1"],
    [edn("[:r :x [1]] [:append :x 1]"), "before it appended 1 to key :x itself"],
    [edn("[:w :x 1] [:r :x nil]"), "although it had just written 1"],
  ],
  "write-cycle": [
    [
      edn("[:append :x 1] [:append :y 1]", "[:append :x 2] [:append :y 2]", "[:r :x [1 2]] [:r :y [2 1]]"),
      "before line 3 appended 2",
    ],
  ],
  "aborted-read": [
    [edn("fail [:append :x 1]", "[:r :x [1]]"), "was aborted"],
    [edn("fail [:w :x 1]", "[:r :x 1]"), "was aborted"],
  ],
  "intermediate-read": [
    [edn("info [:append :x 1] [:append :x 2]", "[:r :x [1]]"), "and then 2"],
    [edn("[:w :x 1] [:w :x 2]", "[:r :x 1]"), "and then 2"],
  ],
  "circular-flow": [[edn("[:append :x 1] [:r :y [1]]", "[:append :y 1] [:r :x [1]]"), "and line 3 read that"]],
  "lost-update": [
    [edn("[:r :x []] [:append :x 1]", "[:r :x []] [:append :x 2]"), "without 2"],
    [edn("[:r :x []] [:append :x 1]", "[:r :x []] [:append :x 2]", "[:r :x [1 2]]"), "without 1"],
    [edn("[:w :x 1]", "[:r :x 1] [:w :x 2]", "[:r :x 1] [:w :x 3]"), "before line 5 wrote 3"],
  ],
  "non-repeatable-read": [
    [edn("[:append :x 1]", "[:r :x []] [:r :x [1]]"), "although it had read key :x as [] before"],
  ],
  "read-skew": [
    [edn("[:r :x []] [:append :x 1] [:append :y 1]", "[:r :y []] [:append :x 2]"), "and line 1 wrote that key too"],
    [
      edn("[:append :x 1] [:append :y 1]", "[:r :x []] [:r :y [1]]"),
      "line 3 read key :x without 1, which line 1 appended",
    ],
    [edn("info [:w :x 1] [:w :y 1]", "[:r :x nil] [:r :y 1]"), "before line 1 wrote 1"],
  ],
  "fractured-read": [
    [
      edn("info [:w :x 1] [:w :y 1]", "info [:w :x 2] [:w :y 2]", "[:r :x 1] [:r :y 2]"),
      "line 3 wrote 2 to key :x, and line 5 saw another of its writes, but read key :x as 1, which line 1 wrote",
    ],
    [edn("[:w :x 1] [:w :y 1]", "[:r :x 1] [:w :x 2] [:w :y 2]", "[:r :x 2] [:r :y 1]"), "but read key :y as 1"],
  ],
  "long-fork": [
    [
      edn("[:append :x 1]", "[:append :y 1]", "[:r :x [1]] [:r :y []]", "[:r :x []] [:r :y [1]]"),
      "independent writes in different orders",
    ],
  ],
  "nonadjacent-cycle": [
    [
      edn(
        "[:r :x []] [:append :b 2]",
        "[:append :x 1] [:append :a 1]",
        "[:append :a 2] [:r :y []]",
        "[:append :y 1] [:append :b 1]",
        "[:r :a [1 2]] [:r :b [1 2]]",
      ),
      "no order of snapshots",
    ],
  ],
  "write-skew": [
    [edn("[:r :x []] [:append :y 1]", "[:r :y []] [:append :x 1]"), "still meets snapshot-isolation"],
    [edn("[:r :x nil] [:w :y 1]", "[:r :y nil] [:w :x 1]"), "still meets snapshot-isolation"],
    [writeSkew, "still meets snapshot-isolation"],
  ],
  "real-time-cycle": [
    [edn("[:append :x 1]", "[:r :y []]", "[:r :x []]"), "line 1 returned before line 5 began"],
    [edn("[:w :x 1]", "[:w :x 2]", "[:r :x 1]"), "after the older write had returned"],
  ],
};

test.each(Object.entries(planted))("%s is named at each level that forbids it, and at no other", (rule, histories) => {
  const weakest = new Map(Object.entries(anomalies)).get(rule)?.[0] ?? "read-committed";
  for (const [text, says] of histories) {
    for (const level of bestKnown) {
      const [first] = resultOf(text, level)?.violations ?? [];
      if (!implies(level, weakest)) expect(first).toBeUndefined();
      else expect(first).toMatchObject({ rule, text: expect.stringContaining(says) });
    }
  }
});

test("a violation says how the order of the writes follows from the reads", () => {
  const history = read(writeSkew);
  const checked = checkHistory(history, { level: "serializable" });
  const [violation] = checked.checks[0]?.violations ?? [];
  expect(violation?.calls).toEqual([1, 3, 5]);
  expect(violation?.argument?.slice(0, 3)).toEqual([
    "Line 5 read key :y as 1, which line 1 wrote, so the write of 2 by line 3 does not lie between the two.",
    "  It cannot be that line 3 wrote before line 1 wrote: line 1 wrote 1 to key :x, and line 3 read that.",
    "  So line 5 read before line 3 wrote.",
  ]);
  expect(pageOfHistory(history, checked, [])).toContain("So line 5 read before line 3 wrote.");
});

test("a read of a repeated value is wrong if real time excludes each of its writes", () => {
  const text = edn("[:w :x 1]", "[:w :x 1]", "[:w :x 2]", "[:r :x 1]");
  expect(resultOf(text, "serializable")?.verdict).toBe("holds");
  expect(resultOf(text)?.violations[0]).toMatchObject({ rule: "unexplained-reads", calls: [5, 7] });
});

test.each([edn("[:w :x 1]", "[:w :x 2]", "[:r :x 1]"), edn("[:append :x 1]", "[:append :x 2]", "[:r :x [1]]")])(
  "a session level lets a client miss the write of another client, but not its own",
  (ofThree) => {
    const ofOne = ofThree.replace(/:process \d/g, ":process 0");
    expect(resultOf(ofOne, "serializable")?.verdict).toBe("holds");
    for (const level of ["strong-session-serializable", "strong-session-snapshot-isolation"] as const) {
      expect(resultOf(ofThree, level)?.verdict).toBe("holds");
      expect(resultOf(ofOne, level)?.violations[0]?.rule).toBe("session-cycle");
      expect(resultOf(ofOne.replaceAll(":process 0", ""), level)?.verdict).toBe("unknown");
    }
  },
);

const twenty = Array.from({ length: 20 }, (_, at) => at + 1);

test.each([
  ["invented", [twenty.with(4, 77)], "as [… 4 77 6 … 15 16 17 18 19 20], but no transaction wrote 77"],
  ["repeated", [twenty.with(8, 1)], "as [1 2 … 8 1 10 … 15 16 17 18 19 20], with 1 twice"],
  ["misplaced", [twenty, twenty.toSpliced(4, 1)], /as \[… 4 6 7 … .* as \[… 4 5 6 … /],
])("a long list shows its %s item", (_case, reads, says) => {
  const text = edn(...twenty.map((item) => `[:append :x ${item}]`), ...reads.map((it) => `[:r :x [${it.join(" ")}]]`));
  expect(resultOf(text)?.violations[0]?.text).toMatch(says);
});

test("a tangle of cycles is reported by a shortest one", () => {
  const [violation] = resultOf(jsonOf(eventsOf(1, { ...large, stalePercent: 30 })))?.violations.slice(-1) ?? [];
  expect(violation?.cycle).toHaveLength(2);
});

test.each([
  [1, "holds"],
  [9, "unknown"],
])("a history whose %i readers miss its only write: %s", (readers, verdict) => {
  expect(resultOf(edn("[:w :x 1]", ...Array(readers).fill("[:r :x nil]")), "serializable")?.verdict).toBe(verdict);
});

test("a stale read of a register breaks only strict serializability", () => {
  const text = edn("[:w :x 1]", "[:w :x 2]", "[:r :x 2]", "[:r :x 1]");
  expect([resultOf(text)?.verdict, resultOf(text, "serializable")?.verdict]).toEqual(["violated", "holds"]);
});

test.each([
  ["no read shows a write", edn("[:append :x 1]", "[:r :y []]"), "no transaction read a write"],
  [
    "a value is written twice",
    edn("[:append :x 1]", "[:append :x 1]", "[:r :x [1 1]]"),
    "line 3 writes 1 to key :x, which has had",
  ],
  ["it needs another initial value", edn("[:r :x 0] [:w :x 1]", "[:r :x 1]"), "give --initial-value 0"],
])("a history is unknown if %s", (_case, text, detail) => {
  expect(resultOf(text)).toMatchObject({ verdict: "unknown", detail: expect.stringContaining(detail) });
});

test("transactions may lack their calls and :f, or have a key of jepsen.independent", () => {
  const returns =
    "{:process 0 :type :ok :value [[:append x 1]]} {:process 0 :type :ok :value [[:r x [1]]]} {:process 0 :type :ok :value [[:r x]]}";
  expect([resultOf(returns)?.verdict, resultOf(returns, "strict-serializable")?.verdict]).toEqual(["holds", "unknown"]);
  expect(resultOf(edn("1 [[:append :x 1]]", "2 [[:r :x []]]", "1 [[:r :x [1]]]"))?.verdict).toBe("holds");
});

test.each([
  [edn("[:append :x 1]", "[:w :x 2]"), "line 3: expected a transaction of list-append"],
  [edn("[:append :x 1]", "[:r :x 1]"), "got [:r :x 1]"],
  [edn("[:append :x 1]").replace("1]]", "2]]"), "an answer with the step [:append :x 2]"],
  [edn("[:w :x 1] [:cas :x [1 2]]"), "got [:cas :x [1 2]]"],
])("a step that the workload lacks is refused", (text, message) => {
  expect(() => read(text)).toThrow(message);
});

const answeredWith = (answer: string): string =>
  `{:process 0 :type :invoke :f :txn :value [[:r 1 nil] [:w 1 5] [:r 2 nil]]}\n{:process 0 :type :ok :f :txn :value ${answer}}`;

test.each([
  ["no steps", "nil"],
  ["a step less", "[[:r 1 nil] [:w 1 5]]"],
  ["a step more", "[[:r 1 nil] [:w 1 5] [:r 2 nil] [:w 1 5]]"],
  ["another kind", "[[:r 1 nil] [:w 1 5] [:w 2 6]]"],
  ["another key", "[[:r 1 nil] [:w 1 5] [:r 3 nil]]"],
  ["another written value", "[[:r 1 nil] [:w 1 6] [:r 2 nil]]"],
  ["another order within a key", "[[:w 1 5] [:r 1 5] [:r 2 nil]]"],
])("an answer with %s is refused", (_case, answer) => {
  expect(() => read(answeredWith(answer))).toThrow(/line 2: expected an answer .*; make the client return the steps/);
});

test("an answer may reorder the steps of different keys, and fill in a written value", () => {
  const text = answeredWith("[[:r 2 nil] [:read 1 nil] [:w 1 5]]").replace("[:w 1 5]", "[:w 1 nil]");
  expect(resultOf(`${text}\n${edn("[:r 1 5]")}`)?.verdict).toBe("holds");
});

test.each([
  ["txn", "[[:append 1 2]]", "[[:append 1 9]]", 2],
  ["txn", "[[:append 1 2]]", "[[:append 1 2] [:w 1 9]]", 2],
  ["txn", "[[:append 1 2] [:r 1 nil]]", "[[:append 1 2] [:r 1 2]]", 2],
  ["txn", "[[:append 1 2] [:w 1 9]]", "[[:append 1 2] [:w 1 9]]", 1],
  ["txn", "[[:apend 1 2]]", "[[:append 1 2]]", 1],
  ["read", "nil", "{0 :x}", 2],
  ["read", "nil", "7", 2],
  ["read", "nil", "{0 1} :f :transfer", 2],
])("an error names the event that is wrong: %s %s, %s", (f, request, answer, place) => {
  const events = (process: number) => [
    `{:process ${process} :type :invoke :f :${f} :value ${request}}`,
    `{:process ${process} :type :ok :f :${f} :value ${answer}}`,
  ];
  const options = { workload: f === "txn" ? "list-append" : "bank" } as const;
  expect(() => historyOfText("history", events(0).join("\n"), options)).toThrow(`line ${place}: expected`);
  expect(() => historyOfText("history", [0, 1].flatMap(events).join(" "), options)).toThrow(`(event ${place})`);
});

test("the page draws the cycle with its reasons, and the levels", () => {
  const history = read(edn('[:r "<x>" []] [:append :y 1]', '[:r :y []] [:append "<x>" 1]'));
  const page = pageOfHistory(history, checkHistory(history), []);
  expect(page).toContain("write skew (G2-item)");
  expect(page).toMatch(
    /✓ snapshot-isolation.*✗ serializable.*>rw<\/b>line 1 read key &quot;&lt;x&gt;&quot; without 1/s,
  );
});

test("transactions on several keys that never commit are listed as not tested, with the reason", () => {
  const aborted = ["[:w :x 1]", "fail [:w :x 2] [:w :y 2]", "[:r :x 1] [:r :y nil]"];
  const linesOf = (text: string) => shown(linesOfGaps(checkHistory(read(text))));
  expect(linesOf(edn(...aborted))).toEqual([
    expect.stringContaining("each transaction that writes several keys was aborted"),
  ]);
  expect(linesOf(edn(...aborted, "[:w :x 3] [:w :y 3]"))).toEqual([]);
});

test("the page shortens a long cycle", () => {
  const ring = Array.from({ length: 100 }, (_, key) => `[:r ${key} nil] [:w ${(key + 1) % 100} 1]`);
  const history = read(edn(...ring));
  const page = pageOfHistory(history, checkHistory(history), []);
  expect(page.match(/class="transaction"/g)).toHaveLength(12);
  expect(page).toContain("… 88 more transactions");
});
