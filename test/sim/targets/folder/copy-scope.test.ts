/*
 * Which real files `faultline crash` compares, and what it keeps out of its reports.
 */

import { join } from "node:path";
import { afterEach, expect, test, vi } from "vitest";
import { ContentsMask } from "../../../../scenarios/targets/folder/copy/contents-mask.ts";
import { HostFiles } from "../../../../sim/linux/files/host-files.ts";
import { textFile } from "../../../../sim/linux/files/host-root.ts";
import { QuotedFiles } from "../../../../sim/targets/folder/copy/quoted-files.ts";
import { type Role, Scope } from "../../../../sim/targets/folder/copy/scope.ts";
import { UsedFiles } from "../../../../sim/targets/folder/copy/used-files.ts";
import { temporaryFolder } from "../../../kit/temporary-folder.ts";

afterEach(() => void vi.unstubAllEnvs());

function scopeIn(directory: string): Scope {
  const home = temporaryFolder({ "tmp/p/package.json": "", "tmp/p/env/pyvenv.cfg": "", ".tool/x/CACHEDIR.TAG": "" });
  vi.stubEnv("HOME", home);
  const lists = { named: [], include: ["~/.cache/data"], ignore: ["~/.cache/data/index"], readOnly: [], titles: [] };
  return new Scope({ format: 2, from: join(home, directory), ...lists });
}

test.each<[directory: string, name: string, role: Role]>([
  ["tmp/p", "logs/a.log", "project"],
  ["tmp/p", "./~/a", "project"],
  ["tmp/p", "node_modules/.yarn-integrity", "ignored"],
  ["tmp/p", "env/bin/pip", "ignored"],
  ["tmp/p", "~/.toolrc", "outside"],
  ["tmp/p", "~/.config/catalog", "outside"],
  ["tmp/p", "~/main/.git/refs/heads/cache", "outside"],
  ["tmp/p", "~/.cache/a", "cache"],
  ["tmp/p", "~/.tool/x/a", "cache"],
  ["tmp/p", "~/.tool/logs/1", "likelyCache"],
  ["tmp/p", "~/.cache/data/a", "wanted"],
  ["tmp/p", "~/.cache/data/index", "ignored"],
  ["tmp/p", "/tmp/no such file", "temporary"],
  [".", ".npm/a", "cache"],
  [".", ".tool/a.log", "likelyCache"],
  [".", "a.log", "project"],
])("from ~/%s, %s has the role %s", (directory, name, role) => {
  const scope = scopeIn(directory);
  expect([scope.roleOf(scope.pathOf(name)), scope.nameOf(scope.pathOf(name))]).toEqual([role, name]);
});

test("a used file must not change after the start of the search", () => {
  const scope = scopeIn("tmp/p");
  const checkSince = (startMs: number) => () => {
    const used = new UsedFiles(scope, startMs);
    used.noteFile(textFile(scope.pathOf("package.json"), ""));
    used.requireUnchanged();
  };
  expect(checkSince(0)).toThrow(/has changed .*package\.json during the test/);
  expect(checkSince(Infinity)).not.toThrow();
});

test.each([
  ["a private line\nb\n", "  a private line\nerror: a line", "  ***\nerror: a line"],
  ['{ "password": "swordfish" }', "bad value swordfish.", "bad value ***."],
  ["url = https://ada:sesame@host\n", "no route to ada:sesame@host", "no route to ada:***@host"],
  ["id ab12cd34ef node_modules", "ab12cd34ef in node_modules", "*** in node_modules"],
  ["db:*:ada:sesame\nb\n", "line 1: db:*:ada:sesame", "line 1: ***"],
  ["onlyletters\n", "got onlyletters", "got ***"],
])("the contents %j are hidden in %j", (contents, text, masked) => {
  const mask = new ContentsMask();
  mask.add("file", contents, "private");
  expect([true, false].map((wasRead) => mask.apply(text, () => wasRead))).toEqual([masked, text]);
});

test.each([
  [".cache/tool/token", "***"],
  ["p/notes.txt", "***"],
  ["p/node_modules/a/usage.txt", "the first of its lines"],
])("a report shows a line of %s as %j", (name, shown) => {
  const home = temporaryFolder({ "p/package.json": "", [name]: "the first of its lines\n" });
  const lists = { named: [], include: [], readOnly: [], titles: [] };
  const [quoted, host] = [new QuotedFiles(new Scope({ format: 2, from: join(home, "p"), ...lists })), new HostFiles()];
  host.opened.add(join(home, name));
  quoted.hosts = [host];
  expect(quoted.mask("bad: the first of its lines")).toBe(`bad: ${shown}`);
});
