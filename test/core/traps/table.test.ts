/*
 * Names the tests of each trap in README.md, so that none is deleted by accident.
 */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { root } from "../../tidy/sources.ts";

const testsByFile: { readonly [file: string]: readonly (readonly [trap: number, name: string])[] } = {
  "core/apply/machine.test.ts": [
    [3, "have only ranges in both branches, or no operations; a nested transaction makes them writes"],
    [13, "CORRUPT refuses every write, before NOSPACE is checked; reads continue"],
    [18, "ids above 2^53 are kept as plain JSON numbers, and records are in id order"],
  ],
  "core/apply/txn.test.ts": [
    [1, "every compare of a missing key's value is false, including not-equal"],
    [1, "version, create revision, mod revision and lease of a missing key compare as 0"],
    [1, "every live key of a range must satisfy the compare; an empty range counts as one missing key"],
    [2, "nested compares are evaluated before any operation of the whole transaction runs (X10)"],
    [2, "a range sees the earlier operations of its transaction, and inner answers have the revision at that point"],
    [7, "ignoreValue without ignoreLease detaches the lease"],
    [7, "a put without a lease detaches the key from its previous lease (T11)"],
  ],
  "core/auth/access.test.ts": [
    [13, "alarms are checked before permissions"],
    [17, "a transaction needs permission for its compares and for both branches, including nested ones"],
  ],
  "core/auth/member.test.ts": [
    [17, "signed by the world have the auth revision of their creation"],
    [17, "are lost when a member restarts, but only on that member"],
  ],
  "core/auth/rights.test.ts": [
    [17, "covers a request across the border of two adjacent intervals, but not across a gap"],
  ],
  "chaos/member/call-bridge.test.ts": [
    [9, "a watch continues after the client's half-close and ends when the client disconnects"],
    [9, "a half-closed keep-alive stream ends with OK after its last answer"],
  ],
  "chaos/member/flags.test.ts": [[20, "a flag that is also set by its variable is refused"]],
  "chaos/member/process.real.test.ts": [
    [19, "without a quorum: no client is served before, and hasleader fails at once after"],
    [20, "flags for a first start are ignored"],
  ],
  "chaos/member/compat/snapshot.long.test.ts": [
    // biome-ignore lint/suspicious/noTemplateCurlyInString: the source text of a template
    [15, "saved by ${from}, restored to ${to}: the same keys at the same revisions"],
  ],
  "core/lease/lessor.test.ts": [
    [11, "gives every lease its checkpointed or full time plus the extension at every promotion (T05)"],
  ],
  "core/mvcc/store.test.ts": [
    [5, "no change, no revision: empty delete, failed compare, grant, revoke without keys, compact, alarm"],
    [
      5,
      "one request creates one revision, however many keys it changes, with sub revisions in order of execution (K10)",
    ],
    [6, "count ignores limit and filters, `more` does not; a page that is exactly full has no more (K13)"],
    [6, "a sort target without an order sorts only the first limit + 1 keys"],
    [8, "a tombstone exactly at the compact revision is kept, so a watch from there receives the delete (K01)"],
    [10, "a delete event contains only key and modRevision"],
  ],
  "core/server/member.test.ts": [
    [3, "a transaction without operations is answered locally, even without a leader"],
    [5, "an expired lease deletes its keys in one revision, and watches receive it"],
    [11, "an expired lease answers a keep-alive with 0 and a query with -1"],
    [11, "a member chooses an unused positive id, and raises a short time to live to the minimum"],
    [13, "a write beyond the quota is refused only after the alarm is in the log, and deletes stay possible"],
  ],
  "core/server/membership.test.ts": [
    [14, "a voter is not added while too few voters are started or have a stable connection"],
  ],
  "core/server/validate.test.ts": [
    [4, "a nested put and then a nested delete is legal, the reverse is not"],
    [
      4,
      "two puts, or a put and an overlapping delete, are refused in any order; deletes may overlap; ranges never conflict",
    ],
    [4, "a delete without an upper end conflicts with no put, before or after it, nested or not"],
    [4, "the longest list counts towards the operation limit, and a nested transaction may use the rest"],
    [16, "an empty key is refused everywhere, also with a range end"],
  ],
  "core/traps/traps.test.ts": [
    [12, "too few started members, too many requests and errors without their own code have the gRPC code UNKNOWN"],
    [12, "without a leader, a write, a read and a request that requires a leader have three different errors"],
    [14, "a member added with the same URL gets the same id within one second and another in the next"],
    [14, "answers of the Cluster service have revision 0, whatever was written"],
    [15, "a status never reports a size of 0, and its version is a plain semver"],
  ],
  "core/watch/hub.test.ts": [
    [8, "a watch that starts before the compact revision is created and then cancelled with header revision 0"],
    [8, "an id in use, an empty range and a negative start are refused on id −1, and the stream continues"],
    [9, "a created reply has the current revision and precedes every event"],
    [9, "no reply follows the answer to a cancel, and an unknown id is not answered"],
    [10, "a request during catch-up is answered after all events up to its revision were sent"],
    [10, "a request on a stream without watches is never answered"],
    [10, "history arrives in replies of complete revisions, with the current revision in the header"],
    [16, "an empty key is the key of one zero byte; with one zero byte as range end it means every key"],
  ],
  "core/wire/round-trip.test.ts": [
    [2, "headers inside a transaction contain only a revision, and that of a nested one is empty"],
    [16, "an empty range end counts as absent"],
    [18, "a revision beyond 2^53 − 1 becomes that bound and still counts as a future revision"],
  ],
};
const rows = Object.entries(testsByFile).flatMap(([file, tests]) =>
  tests.map(([trap, name]) => ({ trap, file, name })),
);

test("each of the twenty traps has a test", () => {
  const listed = readFileSync(join(root, "test/core/traps/README.md"), "utf8").match(/^\d+(?=\. )/gm) ?? [];
  expect(listed).toHaveLength(20);
  expect(new Set(rows.map(({ trap }) => trap))).toEqual(new Set(listed.map(Number)));
});

test.each(rows)("$trap: $name", ({ file, name }) => {
  const text = readFileSync(join(root, "test", file), "utf8");
  expect([`"${name}"`, `\`${name}\``].some((quoted) => text.includes(quoted)) ? name : `not in ${file}`).toBe(name);
});
