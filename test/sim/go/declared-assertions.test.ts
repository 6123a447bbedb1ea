import { expect, test } from "vitest";
import { assertionsIn } from "../../../sim/go/compile/sources/declared-assertions.ts";

test("the assertions that a run must meet are found by their literal messages", () => {
  const source = `package kv
    import (a "github.com/antithesishq/antithesis-sdk-go/assert"; "b.test/assert")
    func f() {
      a.Always(g("x", 1) == ",", "first", map[string]any{"k": 1, "l": ")"})
      a.SometimesGreaterThan(1, 2,
        \`second\`,
        nil,
      )
      a.Reachable("third", nil) // a.Reachable("a comment", nil)
      a.Unreachable("may stay away", nil); a.AlwaysOrUnreachable(true, "so may this", nil)
      a.Always(true, "no " + literal, nil); assert.Always(true, "another package", nil)
    }`;
  expect(assertionsIn(source).map(({ kind, literal }) => `${kind} ${literal}`)).toEqual([
    'Always "first"',
    "Sometimes `second`",
    'Reachable "third"',
  ]);
});
