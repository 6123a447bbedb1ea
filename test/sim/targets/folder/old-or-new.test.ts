/*
 * The rules with which `faultline crash` compares files.
 */
import { expect, test } from "vitest";
import { compareFiles } from "../../../../scenarios/targets/folder/copy/old-or-new.ts";
import { successorsOf, type Versions } from "../../../../scenarios/targets/folder/copy/reference.ts";

type Texts = { readonly [path: string]: string };

interface Case {
  readonly old: Texts;
  readonly wanted: Texts;
  readonly other?: Texts;
  readonly lacksOther?: boolean;
  /** The files that the command reads or writes, in the order of their last changes. */
  readonly order?: readonly string[];
}

function compared({ old, wanted, other, lacksOther, order = [] }: Case, now: Texts, claimsSuccess = false) {
  const versionsOf = (texts: Texts): Versions =>
    new Map(
      Object.entries(texts).map(([path, hash]) => [
        path,
        {
          hash,
          sizeBytes: hash.length,
          separators: hash.split(" ").length - 1,
          extendsOld: hash.startsWith(old[path] ?? "\0"),
        },
      ]),
    );
  const [before, files] = [versionsOf(old), versionsOf(wanted)];
  const successors = successorsOf(
    { old: before, files },
    {
      lastChangeOf: (path) => order.indexOf(path),
      wasRead: (path) => order.includes(path),
      contains: ({ input, output }) => wanted[output]?.includes(old[input] ?? "") === true,
    },
  );
  const reference = { files, successors, interim: new Map() };
  return compareFiles(
    { old: before, reference, other: lacksOther ? undefined : versionsOf(other ?? wanted), now: versionsOf(now) },
    claimsSuccess,
  );
}

const damaged = (...given: Parameters<typeof compared>): string[] =>
  compared(...given).damages.map(({ rule, identity }) => `${rule} ${identity}`);

function verdictOf(...given: Parameters<typeof compared>): string {
  const { damages, suspects } = compared(...given);
  return damages.length > 0 ? "violated" : suspects ? "unknown" : "holds";
}

const edit = { old: { a: "old", b: "old" }, wanted: { a: "newer", b: "old" } };

test("a file must be old or new, and a twin that existed before is no backup", () => {
  expect([damaged(edit, edit.old), damaged(edit, edit.wanted)]).toEqual([[], []]);
  expect(compared(edit, { a: "ne", b: "old" }).damages).toMatchObject([
    { text: "a has 2 bytes (old: 3 bytes, new: 5 bytes)" },
  ]);
  expect(damaged(edit, { a: "newer" })).toEqual(["file-damaged b"]);
  expect(compared(edit, { a: "", "a~": "old", b: "old" })).toMatchObject({
    damages: [],
    excuse: expect.stringContaining("backup"),
  });
});

test("exit code 0 needs the new contents, and a loss is not reported twice", () => {
  expect(damaged(edit, edit.old, true)).toEqual(["false-success a"]);
  expect(damaged(edit, { a: "", b: "old" }, true)).toEqual(["file-damaged a"]);
});

test("without a second result, contents that may vary give no verdict, and an emptied file is damage", () => {
  const stamped = { old: { a: "old" }, wanted: { a: "at 10:00" }, lacksOther: true };
  const suspects = [{ reason: expect.stringMatching(/^the result varies[^;]*; give --check/) }];
  expect(compared(stamped, { a: "at 10:11" }, true)).toMatchObject({ damages: [], suspects });
  expect(compared(stamped, stamped.wanted, true)).toEqual({ damages: [], untested: [] });
  expect(damaged(stamped, { a: "" })).toEqual(["file-damaged a"]);
  expect(damaged(stamped, stamped.old, true)).toEqual(["false-success a"]);
  expect(damaged({ ...stamped, lacksOther: false }, { a: "at 10:11" })).toEqual(["file-damaged a"]);
  const deleted = { ...stamped, wanted: {} };
  expect(compared(deleted, deleted.old, true)).toMatchObject({ damages: [], suspects });
});

test("a doubt names its own reason, and offers to ignore a file only if another one is left", () => {
  const reasonOf = (...given: Parameters<typeof compared>) => compared(...given).suspects?.[0]?.reason;
  const two = {
    old: { "a b": "old", c: "old" },
    wanted: { "a b": "at 1", c: "new" },
    other: { "a b": "at 2", c: "new" },
  };
  expect(reasonOf(two, { "a b": "at 3", c: "new" })).toMatch(/^the result varies.*; add --ignore 'a b' /);
  expect(reasonOf({ old: { a: "aaa" }, wanted: { x: "3a" }, order: ["a", "x"] }, {})).toMatch(/may only be obsolete/);
});

test("a log must keep its beginning", () => {
  const log = { old: { log: "one," }, wanted: { log: "one,two," } };
  expect([damaged(log, { log: "one,t" }), damaged(log, { log: "on" })]).toEqual([[], ["file-damaged log"]]);
});

test.each([
  ["a.gz", "b.gz", "violated"],
  ["x", "y", "unknown"],
])("a removed input needs only its own output, such as %s", (x, y, verdict) => {
  const pack = { old: { a: "aaa", b: "bbb" }, wanted: { [x]: "3a", [y]: "3b" }, order: [x, "a", y, "b"] };
  expect([verdictOf(pack, { [x]: "3a", b: "bbb" }), verdictOf(pack, { a: "aaa", [y]: "3b" })]).toEqual([
    "holds",
    "holds",
  ]);
  expect(verdictOf(pack, { [x]: "3a", [y]: "" })).toBe(verdict);
});

test("a removal before the output is a loss only if that output has its contents", () => {
  const files = { old: { a: "aaa" }, wanted: { x: "3a" } };
  expect(verdictOf({ ...files, order: ["a", "x"] }, {})).toBe("unknown");
  expect(damaged({ ...files, wanted: { x: "<aaa>" }, order: ["a", "x"] }, {})).toEqual(["file-damaged a"]);
  expect(damaged({ ...files, wanted: { x: "aaa" } }, {})).toEqual(["file-damaged a"]);
  expect(damaged(files, {})).toEqual([]);
});

test("a result with the time in its name or its contents needs only its size to be no proven damage", () => {
  const at = (time: number) => ({ a: `written at ${time}`, [`log${time}`]: "the same text" });
  const timed = { old: { a: "old" }, wanted: at(1), other: at(2) };
  expect(compared(timed, at(3), true)).toMatchObject({ damages: [], untested: [{ name: "a and 1 other file" }] });
  expect(damaged(timed, { ...at(3), a: "wri" })).toEqual(["file-damaged a"]);
  expect(damaged(timed, { ...at(3), log3: "" }, true)).toEqual(["false-success log1"]);
});

const rows = (count: number): string => " row".repeat(count);
test.each([
  ["the same date", `111${rows(99)}`, "holds"],
  ["another date", `333${rows(99)}`, "unknown"],
  ["another value", `111 won${rows(98)}`, "unknown"],
  ["a longer date", `3333${rows(99)}`, "unknown"],
  ["a shorter date", `33${rows(99)}`, "unknown"],
  ["a lost row", `111${rows(98)}`, "violated"],
  ["a repeated row", `111${rows(100)}`, "unknown"],
  ["zeros in place of a row", `111\0\0\0\0${rows(98)}`, "unknown"],
])("a dated file with %s", (_, a, verdict) => {
  const dated = { old: { a: "old" }, wanted: { a: `111${rows(99)}` }, other: { a: `222${rows(99)}` } };
  expect(verdictOf(dated, { a }, true)).toBe(verdict);
});

test.each([
  [0o600, 0o600, 0o644, false, ["a has the mode 644 (old: 600, new: 600)"]],
  [0o644, 0o600, 0o644, true, ["the command exits with 0, but a has the mode 644 (old: 644, new: 600)"]],
  [0o644, 0o600, 0o644, false, []],
  [0o600, 0o644, 0o644, true, []],
  [0o644, 0o644, 0o600, false, []],
])(
  "a file whose mode changes from %i to %i, and is %i with success %s",
  (before, after, mode, claimsSuccess, texts) => {
    const filesWith = (hash: string, mode: number): Versions => new Map([["a", { hash, sizeBytes: 3, mode }]]);
    const reference = { files: filesWith("new", after), successors: new Map(), interim: new Map() };
    const comparison = {
      old: filesWith("old", before),
      reference,
      other: reference.files,
      now: filesWith("new", mode),
    };
    expect(compareFiles(comparison, claimsSuccess).damages.map(({ text }) => text)).toEqual(texts);
  },
);

test("many files of one kind share a signature", () => {
  const all = (text: string) =>
    Object.fromEntries(["a.js", "b.js", "c.js", "d/e.js", "f.md"].map((path) => [path, text]));
  expect(new Set(damaged({ old: all("old"), wanted: all("new") }, all("")))).toEqual(
    new Set(["file-damaged *.js", "file-damaged f.md"]),
  );
});

test("a file that is rightly emptied has no wrong contents, and a rewrite in place gets advice", () => {
  const rotation = { old: { log: "rows" }, wanted: { log: "", "log.1": "rows" } };
  expect(compared(rotation, { log: "" }).damages[0]?.text).toMatch(/^log has 0 bytes \(old/);
  expect(compared({ old: { a: "old" }, wanted: { a: "new" } }, { a: "" }).damages[0]?.remedy).toMatch(/rename it/);
});
