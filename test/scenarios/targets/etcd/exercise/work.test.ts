import { expect, test } from "vitest";
import { all, Signal, start, Task, type Work, waitFor } from "../../../../../scenarios/run/work.ts";
import { expectEqual } from "../../../../../scenarios/targets/etcd/exercise/story/story.ts";

/** Work that ends when the test says so. */
function* ending<Result>(signal: Signal, result: () => Result): Work<Result> {
  yield* waitFor((done) => signal.listen(done));
  return result();
}

/** Receives the result or the error. */
function endsOf(work: Work<unknown>): unknown[] {
  const ends: unknown[] = [];
  const keep = (end: unknown) => void ends.push(end);
  start(work, keep, keep);
  return ends;
}

const error = new Error("failed");
const fail = (): never => {
  throw error;
};

test("`all` returns the results in the order of the works, not of their ends", () => {
  const [first, second] = [new Signal(), new Signal()];
  const ends = endsOf(all([ending(first, () => 1), ending(second, () => 2)]));
  second.abort();
  expect(ends).toEqual([]);
  first.abort();
  expect(ends).toEqual([[1, 2]]);
});

test("`all` throws the first error at once, and `Task.join` only after all tasks have ended", () => {
  const [first, second] = [new Signal(), new Signal()];
  const works = () => [ending(first, fail), ending(second, () => 2)];
  const [ofAll, ofJoin] = [endsOf(all(works())), endsOf(Task.join(works().map((work) => new Task(work))))];
  first.abort();
  expect([ofAll, ofJoin]).toEqual([[error], []]);
  second.abort();
  expect([ofAll, ofJoin]).toEqual([[error], [error]]);
});

test.each<[unknown, unknown]>([
  [1n, 1],
  [[], {}],
  [{ a: undefined }, { b: undefined }],
  [{ a: 1 }, { a: 1, b: 2 }],
  [[[1, "a"]], [[1, "b"]]],
  [undefined, []],
])("a story tells %o from %o", (actual, expected) => {
  expect(() => expectEqual("rule", "a value", actual, expected)).toThrow(/^a value/);
  expectEqual("rule", "a value", actual, structuredClone(actual));
});
