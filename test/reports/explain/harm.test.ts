/*
 * The headline of a violation, the origin of a divergence, and the sections of a run with several causes.
 */
import { expect, test } from "vitest";
import { divergenceOf } from "../../../reports/explain/divergence.ts";
import { violationOf } from "../../../reports/explain/explanation.ts";
import { harmOf } from "../../../reports/explain/harm.ts";
import { harmOfRule } from "../../../reports/explain/rule-names.ts";
import { checkHistory } from "../../../reports/files/history/check-history.ts";
import { pageOfHistory } from "../../../reports/files/history/history-page.ts";
import { historyOfText } from "../../../reports/files/history/read-history.ts";
import type { Operation } from "../../../scenarios/history/history.ts";
import { kv, putEvent, Recorder } from "../../scenarios/check/history-kit.ts";
import { sourceFiles } from "../../tidy/sources.ts";

class Writes extends Recorder {
  putAt(member: string, id: number, revision: number): this {
    return this.call(id, { op: "put", key: "k", value: `v${id}` }, member).ok(id, revision, { op: "put" });
  }

  restart(...members: readonly string[]): this {
    for (const member of members) {
      for (const event of ["ended", "started"] as const) this.add({ type: "life", atMs: 0, member, event, detail: "" });
    }
    return this;
  }
}

function explained({ events }: Recorder) {
  return violationOf({ checks: checkHistory(events).checks, history: events });
}

test.each([
  ["an acknowledged write was lost in a restart", new Writes().putAt("a", 1, 2).restart("a").putAt("a", 2, 2)],
  [
    "an acknowledged write was lost in a restart",
    new Writes().putAt("b", 1, 2).putAt("a", 2, 3).restart("a", "b").putAt("b", 3, 3).putAt("a", 4, 4),
  ],
  [
    "a member went back: b serves 2 revisions behind",
    new Writes().putAt("a", 1, 2).putAt("a", 2, 3).putAt("b", 3, 4).restart("b").putAt("b", 4, 3).putAt("a", 5, 5),
  ],
  [
    "a member went back: b serves 1 revision behind",
    new Writes().putAt("b", 1, 2).restart("a", "b").putAt("b", 2, 2).putAt("a", 3, 3).putAt("b", 4, 3),
  ],
  ["members disagree", new Writes().putAt("a", 1, 2).putAt("b", 2, 2)],
  ["a write was lost or misreported", new Writes().putAt("a", 1, 2).putAt("a", 2, 2)],
])("a revision that is used twice has the headline of its harm (%#): %s", (name, history) => {
  expect(explained(history)).toMatchObject({ name, cause: "linearizable: revision-claimed-twice" });
});

test("members that differ in the end of a lease have that revision as the origin, and no call is blamed", () => {
  const history = new Writes().watch(1).watch(2, { member: "c" }).put(1, "leased", "v", 2, "7");
  history.call(2, { op: "put", key: "k", value: "v2" }).ok(2, 4, { op: "put" });
  history.reply(1, 4, [{ type: "delete", kv: kv("leased", "", 3) }, putEvent(kv("k", "v2", 4))]);
  history.reply(2, 3, [putEvent(kv("k", "v2", 3))]).putAt("c", 3, 4);
  expect(explained(history)?.origin).toBe(
    'The members first differ at revision 3: a shows delete "leased", but c shows put "k" = "v2". The delete is the end of lease 7.',
  );
});

test.each([[{ key: "k" }], [{ noDelete: true }]])(
  "a watch with %j says nothing about the other changes of a revision",
  (scope) => {
    const history = new Writes().watch(1, { key: "gone" }).watch(2, { member: "c", ...scope });
    history.reply(1, 2, [{ type: "delete", kv: kv("gone", "", 2) }]).reply(2, 2, [putEvent(kv("k", "v", 2))]);
    expect(divergenceOf(history.events)).toBeUndefined();
  },
);

test("if members disagree, the terminal and the page name the first different revision and its writers", () => {
  const oldRead = { op: "range", key: "k", revision: 1 } as const;
  const success = [{ op: "put", key: "k", value: "refused" }, oldRead] as const;
  const txn: Operation = { op: "txn", compares: [], success, failure: [] };
  const history = new Writes().watch(1).watch(2, { member: "b" });
  history.call(7, txn, "b").fail(7, "etcdserver: mvcc: required revision has been compacted");
  history.reply(1, 2, [putEvent(kv("k", "refused", 2))]).putAt("a", 8, 3);
  history.reply(2, 2, [putEvent(kv("k", "v8", 2))]).putAt("b", 9, 3);
  const told = explained(history);
  expect(told?.origin).toBe(
    'The members first differ at revision 2: a shows put "k" = "refused", but b shows put "k" = "v8". ' +
      "Call 7 (a writing transaction that reads an old revision, refused by b) or call 8 can have written it.",
  );
  expect(told?.steps.flatMap(({ call }) => call ?? [])).toEqual([7, 8, 9]);
  const file = historyOfText("h", history.events.map((event) => JSON.stringify(event)).join("\n"));
  expect(pageOfHistory(file, checkHistory(file), [])).toMatch(
    /members disagree<\/h1>.*Call 7 \(a writing transaction/s,
  );
});

test.each([
  [[1], "a replica never gets an acknowledged write"],
  [[], "a node does not serve after healing"],
])("a final read that lacks the calls %j has the headline %s", (calls, name) => {
  expect(harmOf({ rule: "final-reads", text: "", member: "n2", calls, watches: [] }, [], [])).toEqual({ name });
});

test("each rule in the sources has a harm", () => {
  const named = /(?:rule: |[.#\s](?:fail|wrong|report)\(\s*)"([a-z]+(?:-[a-z]+)+)"/g;
  const ownHarms = ["stale-read", "lost-write"];
  const files = sourceFiles(["scenarios", "sim", "chaos"]);
  const rules = files.flatMap(({ text }) => [...text.matchAll(named)].map(([, rule = ""]) => rule));
  expect(rules.length).toBeGreaterThan(100);
  expect(rules.filter((rule) => harmOfRule(rule) === rule.replaceAll("-", " ") && !ownHarms.includes(rule))).toEqual(
    [],
  );
});
