/*
 * API v2: files and directories, conditions, in-order keys, watches from an index, and expiry.
 */

import { all, type Work } from "../../../run/work.ts";
import { CallFailed } from "./story/outcomes.ts";
import { asTexts, type Exercise, expectEqual, type Story } from "./story/story.ts";
import { type Answer, errors, type Form, type Node, send } from "./story/v2-client.ts";

/** Sends a write, and expects this action or this error code. */
function* change(
  story: Story,
  [verb, path, form]: readonly [string, string, Form],
  expected: string | number,
): Work<Answer> {
  const answer = yield* send(story.anyMember(), verb, path, form);
  expectEqual(
    "v2-differs",
    `the result of ${verb} ${path} ${JSON.stringify(form)}`,
    answer.action ?? answer.errorCode,
    expected,
  );
  yield* story.afterWrite();
  return answer;
}

const filesOf = ({ key, value, nodes = [] }: Node): string[] =>
  value === undefined ? nodes.flatMap(filesOf) : [`${key}=${value}`];

export const v2: Exercise = function* (story) {
  const root = `/${story.name}`;
  const file = `${root}/dir/a`;
  const created = yield* change(story, ["PUT", file, { value: "1", prevExist: false }], "create");
  const index = created.node?.modifiedIndex ?? 0;
  // A sibling whose name continues that of the directory must not count as its content.
  yield* change(story, ["PUT", `${root}/dir2`, { value: "é &=+" }], "set");
  yield* change(story, ["PUT", file, { value: "x", prevExist: false }], errors.exists);
  yield* change(story, ["PUT", file, { value: "x", prevValue: "0" }], errors.compareFailed);
  yield* change(
    story,
    ["PUT", file, { value: "x", prevValue: "1", prevIndex: index + 1_000_000 }],
    errors.compareFailed,
  );
  yield* change(story, ["PUT", `${file}/below`, { value: "x" }], errors.notDirectory);
  yield* change(story, ["PUT", `${root}/missing`, { value: "x", prevExist: true }], errors.notFound);
  yield* race(story, file, story.chance(50) ? { prevIndex: index } : { prevValue: "1" });
  yield* change(story, ["DELETE", `${root}/dir`, {}], errors.notFile);
  yield* change(story, ["DELETE", `${root}/dir`, { dir: true }], errors.notEmpty);
  yield* change(story, ["DELETE", file, { prevValue: "1" }], errors.compareFailed);
  yield* change(story, ["DELETE", file, { prevValue: "2" }], "compareAndDelete");
  yield* change(story, ["PUT", `${root}/dir/deep/b`, { value: "3" }], "set");
  yield* change(story, ["DELETE", `${root}/dir`, { recursive: true }], "delete");
  yield* change(story, ["PUT", `${root}/_hidden`, { value: "4" }], "set");
  const queued: string[] = [];
  for (const value of ["first", "second", "third"]) {
    queued.push(`${(yield* change(story, ["POST", `${root}/queue`, { value }], "create")).node?.key}=${value}`);
  }
  yield* expectEvents(story, `${root}/dir`, index, ["1", "2", undefined, "3", undefined]);
  const kept = story.chance(40) ? yield* expiry(story, root) : [];
  yield* story.keep(function* (member) {
    const { node, errorCode } = yield* send(member, "GET", root, { recursive: true, sorted: true, quorum: true });
    expectEqual("v2-differs", `the files below ${root} at ${member.name}`, node ? filesOf(node) : { errorCode }, [
      `${root}/dir2=é &=+`,
      ...kept,
      ...queued,
    ]);
  });
};

/** Of several concurrent writes with one condition, exactly one succeeds. */
function* race(story: Story, file: string, condition: Form): Work {
  const answers = yield* all([1, 2, 3].map(() => send(story.anyMember(), "PUT", file, { value: "2", ...condition })));
  const results = answers
    .map(({ errorCode, prevNode }) => errorCode ?? `replaced ${prevNode?.value}`)
    .toSorted(asTexts);
  expectEqual("v2-differs", `the results of concurrent writes of ${file}`, results, [
    errors.compareFailed,
    errors.compareFailed,
    "replaced 1",
  ]);
}

/** Follows the changes of a directory one by one, as a client does with `waitIndex`. */
function* expectEvents(
  story: Story,
  directory: string,
  firstIndex: number,
  values: readonly (string | undefined)[],
): Work {
  let waitIndex = firstIndex;
  for (const value of values) {
    const { node } = yield* story.read((member) =>
      send(member, "GET", directory, { wait: true, recursive: true, waitIndex }),
    );
    expectEqual(
      "v2-watch-differs",
      `the value in the event of ${directory} from index ${waitIndex}`,
      node?.value,
      value,
    );
    waitIndex = (node?.modifiedIndex ?? 0) + 1;
  }
}

/** Returns the files that must outlast their first TTL, because it was removed or prolonged in time. */
function* expiry(story: Story, root: string): Work<string[]> {
  const [freed, prolonged, ending] = [`${root}/freed`, `${root}/prolonged`, `${root}/ending`];
  for (const path of [freed, prolonged]) yield* change(story, ["PUT", path, { value: "5", ttl: 1 }], "set");
  yield* change(story, ["PUT", freed, { value: "5" }], "set");
  const refreshed = yield* send(story.anyMember(), "PUT", prolonged, { refresh: true, ttl: 3_000, prevExist: true });
  yield* change(story, ["PUT", ending, { dir: true, ttl: 1 }], "set");
  const inside = yield* send(story.anyMember(), "PUT", `${ending}/file`, { value: "6" });
  // On a slow machine the directory has expired already, and the write has created it again.
  const directory = yield* send(story.anyMember(), "GET", ending, { quorum: true });
  if (inside.errorCode !== undefined || directory.node?.expiration === undefined)
    throw new CallFailed(ending, "it expired too early");
  yield* story.eventually(function* () {
    const { errorCode } = yield* send(story.anyMember(), "GET", `${ending}/file`, { quorum: true });
    expectEqual("v2-outlasts", `the error for a file in the expired directory ${ending}`, errorCode, errors.notFound);
  });
  return [`${freed}=5`, ...(refreshed.errorCode === undefined ? [`${prolonged}=5`] : [])];
}
