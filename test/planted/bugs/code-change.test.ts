import { expect, test } from "vitest";
import { applyCodeChange, parseCodeChange } from "../../planted/command/code-change.ts";

const change = parseCodeChange(`Votes are granted without comparing logs.
Origin: Raft §5.4.1.

In core/a.ts replace
  const isGranted = canVote && isUpToDate(message);
with
  const isGranted = canVote;

In core/a.ts replace
  send({ isGranted });
with
`);
const apply = (source: string): string | undefined => applyCodeChange(change, () => source).get("core/a.ts");

test("a change has a text and replacements", () => {
  expect(change.about).toBe("Votes are granted without comparing logs.\nOrigin: Raft §5.4.1.");
  expect(change.replacements.map(({ path }) => path)).toEqual(["core/a.ts", "core/a.ts"]);
});

test("the code is found whatever white space, comments and trailing commas it has", () => {
  const plain = "a();\nconst isGranted = canVote && isUpToDate(message);\nsend({ isGranted });\nb();\n";
  const expected = "a();\nconst isGranted = canVote;\n\nb();\n";
  expect(apply(plain)).toBe(expected);
  const formatted = `a();
const isGranted =
  canVote && // the log, too
  isUpToDate(
    message, /* of a candidate */
  );
send({
  isGranted,
});
b();
`;
  expect(apply(formatted)).toBe(expected);
});

test("code that is missing, or there twice, is refused with its file", () => {
  const line = "const isGranted = canVote && isUpToDate(message);\n";
  expect(() => apply("send({ isGranted });")).toThrow("core/a.ts does not contain this code: const isGranted");
  expect(() => apply(`${line}${line}`)).toThrow("core/a.ts contains this code 2 times");
  expect(() => apply(line.replace("isGranted", "wasIsGranted"))).toThrow("does not contain");
});

test("a file that is no change is refused with the reason", () => {
  expect(() => parseCodeChange("no change at all")).toThrow('no line "In PATH replace"');
  expect(() => parseCodeChange("In core/a.ts replace\na();\n")).toThrow('no line "with"');
  expect(() => parseCodeChange("In core/a.ts replace\na();\nwith\nb();\nwith\n")).toThrow("line 5");
});
