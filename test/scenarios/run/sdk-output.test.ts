import { expect, test } from "vitest";
import { sdkAssertionsIn } from "../../../scenarios/run/logs/sdk-output.ts";

const broken = { display_type: "Always", message: "m", hit: true, condition: false, details: { n: 1 } };
const lineOf = (fields: object): string =>
  JSON.stringify({ antithesis_assert: { ...broken, location: { file: "a.rs", begin_line: 7 }, ...fields } });

test.for([
  [{}, { kind: "Always", message: "m", condition: false, file: "a.rs", line: 7, details: '{"n":1}' }],
  [{ condition: true }, { condition: true, details: "" }],
  [{ hit: false }, { condition: null }],
  [
    { display_type: "Unreachable", condition: true },
    { kind: "Unreachable", condition: false },
  ],
  [{ display_type: "own", assert_type: "always", must_hit: false }, { kind: "AlwaysOrUnreachable" }],
  [
    { location: null, details: null },
    { file: "unknown", details: "" },
  ],
] as const)("a record with %j is the assertion %j", ([fields, assertion]) => {
  expect(sdkAssertionsIn(lineOf(fields))).toMatchObject([assertion]);
});

test("two threads may write their records into one line", () => {
  expect(sdkAssertionsIn(lineOf({}) + lineOf({ message: "n" }))).toMatchObject([{ message: "m" }, { message: "n" }]);
});

test.for([
  '{"antithesis_setup":{"status":"complete"}}',
  lineOf({}).slice(0, -9),
  lineOf({ message: "Go application under test compiled with CGO enabled" }),
])("%s is no assertion of the server", (line) => {
  expect(sdkAssertionsIn(line)).toEqual([]);
});
