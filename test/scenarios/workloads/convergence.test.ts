/*
 * The check `convergence`: known histories, a slow definition, and replicas that are correct by construction.
 */
import { expect, test } from "vitest";
import { checkHistory } from "../../../reports/files/history/check-history.ts";
import { checksByNames } from "../../../scenarios/check/all.ts";
import {
  foreignAnswer,
  foreignCall,
  foreignFailure,
  foreignMeta,
  foundAnswer,
} from "../../../scenarios/check/formats/foreign.ts";
import { withMergeRemedy } from "../../../scenarios/check/guarantees/convergence.ts";
import { compileHistory } from "../../../scenarios/history/compile-history.ts";
import type { HistoryEvent, Operation, OperationAnswer } from "../../../scenarios/history/history.ts";
import { unreported } from "../../../scenarios/history/operations.ts";
import { repetitions } from "../../kit/repetitions.ts";
import { HistoryRandom } from "../check/generate.ts";

const nodes = ["n1", "n2", "n3"];

/** A call on the only key. An undefined value is a delete, or a missing key. */
interface Made {
  readonly id: number;
  readonly node: string;
  readonly isRead: boolean;
  value: string | undefined;
  readonly call: number;
  /** Infinite while the outcome is unknown. */
  ret: number;
}

class Run {
  readonly events: HistoryEvent[] = [foreignMeta("store", unreported)];
  readonly calls: Made[] = [];
  readonly restarts: { readonly node: string; readonly at: number }[] = [];

  begin(node: string, isRead: boolean, value?: string): Made {
    const made = { id: this.calls.length + 1, node, isRead, value, call: this.events.length, ret: Infinity };
    const write: Operation = value === undefined ? { op: "deleteRange", key: "k" } : { op: "put", key: "k", value };
    const operation: Operation = isRead ? { op: "range", key: "k", serializable: true, merges: true } : write;
    this.events.push(Object.assign(foreignCall(made.id, made.id, operation), { member: node }));
    this.calls.push(made);
    return made;
  }

  end(made: Made, isAnswered = true): void {
    const written: OperationAnswer =
      made.value === undefined ? { op: "deleteRange", deleted: unreported } : { op: "put" };
    const answer = made.isRead ? foundAnswer("k", made.value) : written;
    if (isAnswered) made.ret = this.events.length;
    this.events.push(
      isAnswered ? foreignAnswer(made.id, made.id, answer) : foreignFailure(made.id, made.id, "unknown", "timeout"),
    );
  }

  restart(node: string): void {
    this.restarts.push({ node, at: this.events.length });
    this.events.push({ type: "life", atMs: 0, member: node, event: "ended", detail: "" });
  }

  /** Returns the history with these final answers of the nodes. */
  endingWith(...values: (string | undefined)[]): HistoryEvent[] {
    const [events, calls] = [this.events.length, this.calls.length];
    this.events.push({ type: "phase", atMs: 0, phase: "final" });
    for (const [at, node] of nodes.entries()) this.end(this.begin(node, true, values[at % values.length]));
    this.calls.length = calls;
    return [...this.events.slice(0, events), ...this.events.splice(events)];
  }
}

const resultOf = (events: HistoryEvent[], name = "convergence") =>
  checksByNames([name])?.[0]?.check(events, { steps: 1 }) ?? expect.unreachable("the check exists");

/** "1=a": n1 acknowledges a. "1~a": its outcome is unknown. "2?a": a read at n2 returns a. "2!": n2 restarts. "-": no value. */
function historyOf(steps: string, ends: string): HistoryEvent[] {
  const run = new Run();
  const named = (value: string | undefined) => (value === "-" ? undefined : value);
  for (const [node, kind, value] of steps.split(" ")) {
    if (kind === "!") run.restart(`n${node}`);
    else run.end(run.begin(`n${node}`, kind === "?", named(value)), kind !== "~");
  }
  return run.endingWith(...[...ends].map(named));
}

test.each([
  ["the earlier of two concurrent writes wins", "1=a 2=b", "a", "holds"],
  ["a write gives way to a value that its node had returned", "1=a 2?a 2=b", "a", "lost-write"],
  ["a write gives way to the previous one of its node", "1=a 1=b", "a", "lost-write"],
  ["a write gives way to nothing", "1=a", "-", "lost-write"],
  ["only another node had returned the winner", "1=a 3?a 2=b", "a", "holds"],
  ["the node may have forgotten the winner in a restart", "1=a 2?a 2! 2=b", "a", "holds"],
  ["the node has shown the winner again after its restart", "1=a 1! 1?a 1=b", "a", "lost-write"],
  ["an unacknowledged write vanishes after it was shown", "1=a 1~b 1?b", "a", "holds"],
  ["a chain leads through an unacknowledged write", "1=a 1~b 2?b 2=c", "a", "lost-write"],
  ["that write may have arrived after a restart", "1=a 1~b 1! 2?b 2=c", "a", "holds"],
  ["a concurrent delete wins", "1=- 2=a", "-", "holds"],
  ["a delete beats the write that follows it", "1=a 1=- 1=b", "-", "lost-write"],
  ["a deleted value returns", "1=a 2?a 2=-", "a", "lost-write"],
  ["a concurrent write survives a delete", "1=a 2=-", "a", "holds"],
  ["each write gives way to the other", "1=a 2=b", "ba", "replicas-differ"],
  ["only one node lacks a write", "1=a 1=b", "bba", "replicas-differ"],
])("%s", (_case, steps, ends, expected) => {
  const { violations, verdict, judged } = resultOf(historyOf(steps, ends));
  expect([violations[0]?.rule ?? verdict, judged]).toEqual([expected, 1]);
});

test("a lost write names the calls that prove it, and needs no plan", () => {
  const { checks } = checkHistory(historyOf("1=a 2?a 2=b", "a"));
  expect(checks.map(({ name }) => name)).not.toContain("durable");
  expect(checks[0]?.violations).toMatchObject([
    { calls: [3, 1, 2, 4], argument: [expect.stringMatching(/^n2 answered call 2.*call 1.*then took call 3/)] },
  ]);
});

test("the result lists what its history could not show", () => {
  const untestedIn = (steps: string) => resultOf(historyOf(steps, "b")).untestedParts?.map(({ name }) => name);
  expect(untestedIn("1=a 2=b")).toEqual(["causal-overwrites", "writes-before-crashes"]);
  expect(untestedIn("1=a 2?a 2=b 2!")).toEqual([]);
  expect(resultOf(historyOf("1~b", "b")).judged).toBe(0);
});

test.each([
  ["1=a 2=b", "a", true],
  ["1=a 2?a 2=b", "a", false],
  ["1=a", "-", false],
])("durable fails for %s with the end %s, and names the other promise: %s", (steps, ends, isNamed) => {
  const events = historyOf(steps, ends);
  const { verdict, detail } = withMergeRemedy(resultOf(events, "durable"), compileHistory(events));
  expect([verdict, detail.includes("causal-convergence")]).toEqual(["violated", isNamed]);
});

/**
 * Replicas that know what each write has really seen. They exchange their states, and forget in a restart what they have not
 * stored. Returns the answers that some correct data type could end with.
 */
function replicate(random: HistoryRandom, run: Run): (string | undefined)[] {
  const pasts = new Map<Made, ReadonlySet<Made>>();
  const replicas = nodes.map((node) => ({ node, known: new Set<Made>(), stored: new Set<Made>() }));
  const newest = (known: ReadonlySet<Made>) =>
    [...known].filter((write) => ![...known].some((other) => pasts.get(other)?.has(write)));
  function* call(replica: (typeof replicas)[number]): Generator<void, void> {
    const isRead = random.percent(50);
    const made = run.begin(replica.node, isRead, isRead || random.percent(20) ? undefined : `v${run.calls.length}`);
    const isAnswered = random.percent(80);
    // A call that was given up can still arrive, even after a restart.
    if (!isAnswered) run.end(made, false);
    yield;
    if (isRead) made.value = replica.known.size === 0 ? undefined : random.pick(newest(replica.known)).value;
    else {
      pasts.set(made, new Set(replica.known));
      replica.known.add(made);
      if (isAnswered) replica.stored = new Set(replica.known);
    }
    yield;
    if (isAnswered) run.end(made);
  }
  const open = new Set<Generator<void, void>>();
  for (let left = 4 + random.below(25); left > 0 || open.size > 0; left--) {
    const [replica, kind] = [random.pick(replicas), left > 0 ? random.below(10) : 9];
    if (kind === 0) {
      run.restart(replica.node);
      replica.known = new Set(replica.stored);
    } else if (kind < 4) replica.known = new Set([...replica.known, ...random.pick(replicas).known]);
    else if (kind < 8) open.add(call(replica));
    for (const each of open) if (random.percent(70) && each.next().done) open.delete(each);
  }
  const all = new Set(replicas.flatMap(({ known }) => [...known]));
  return all.size === 0 ? [undefined] : newest(all).map(({ value }) => value);
}

/** The definition of the manual, pair by pair. */
function allows({ calls, restarts }: Run, end: string | undefined): boolean {
  const writes = calls.filter(({ isRead }) => !isRead);
  const sightingsOf = (write: Made) =>
    calls.filter((it) => it.ret < Infinity && (it === write || (it.isRead && it.value && it.value === write.value)));
  const sawDirectly = (write: Made, seen: Made): boolean =>
    sightingsOf(seen).some(
      (sighting) =>
        sighting.node === write.node &&
        sighting.ret < write.call &&
        sightingsOf(write).some(
          (done) => !restarts.some(({ node, at }) => node === write.node && sighting.call < at && at < done.ret),
        ),
    );
  const saw = (write: Made, seen: Made): boolean =>
    sawDirectly(write, seen) || writes.some((between) => sawDirectly(write, between) && saw(between, seen));
  const rivals = writes.filter(({ ret, value }) => ret < Infinity && value !== end);
  return rivals.length === 0 || writes.some((source) => source.value === end && !rivals.some((it) => saw(it, source)));
}

test("the check agrees with the slow definition, and allows each end of correct replicas", () => {
  const counts = { holds: 0, violated: 0, unknown: 0 };
  for (let seed = 1; seed <= repetitions({ short: 600, full: 100_000 }); seed++) {
    const run = new Run();
    const correct = replicate(new HistoryRandom(seed), run);
    for (const end of new Set([undefined, ...run.calls.map(({ value }) => value)])) {
      const { verdict } = resultOf(run.endingWith(end));
      expect(verdict, `seed ${seed}, ${end}`).toBe(allows(run, end) ? "holds" : "violated");
      if (correct.includes(end)) expect(verdict, `seed ${seed}, the correct ${end}`).toBe("holds");
      counts[verdict]++;
    }
  }
  expect(Math.min(counts.holds, counts.violated)).toBeGreaterThan(300);
});
