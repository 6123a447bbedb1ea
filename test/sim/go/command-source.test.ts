/*
 * What a store file may name as a command, and which edits make Faultline compile it again. Needs no Go.
 */
import { readdirSync, utimesSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterEach, expect, test, vi } from "vitest";
import { cachedOrBuilt, cacheFolder, factsPathOf } from "../../../sim/go/compile/cache.ts";
import { goFlagsOf, goSetting } from "../../../sim/go/compile/go/go-flags.ts";
import { modulesThatMayHold } from "../../../sim/go/compile/published-module.ts";
import { commandSourceOf } from "../../../sim/go/compile/sources/command-source.ts";
import { temporaryFolder } from "../../kit/temporary-folder.ts";

afterEach(() => void vi.unstubAllEnvs());

const files = {
  "go.work": "use ./kv\nuse ./used\n",
  "kv/go.mod": "module a.test/kv\nreplace a.test/lib v1.0.0 => ../lib\n",
  "kv/cmd/main.go": 'package main\nimport (\n\t"a.test/kv/store" // (own)\n\tl `a.test/lib`\n)\n',
  "kv/store/store.go": 'package store\nimport ("a.test/used/deep"; "b.test/copy")\n//go:embed web\nvar web FS\n',
  "kv/store/web/index.html": "",
  "kv/unused/unused.go": "package unused",
  "lib/go.mod": "module a.test/lib",
  "lib/lib.go": "package lib",
  "used/go.mod": "module a.test/used",
  "used/deep/deep.go": "package deep",
  "vendor/b.test/copy/copy.go": "package copy",
};

function isChangedBy(edited: string): boolean {
  const base = temporaryFolder(files);
  const fingerprint = () => commandSourceOf({ written: "./kv/cmd", base }).fingerprint;
  const before = fingerprint();
  writeFileSync(join(base, edited), "\n// edited", { flag: "a" });
  return fingerprint() !== before;
}

test.for([
  ...Object.keys(files).filter((file) => !file.includes("unused")),
  ...["kv/go.sum", "go.work.sum", "kv/cmd/new.go", "kv/store/c.c", "kv/store/web/new.css", "vendor/modules.txt"],
])("an edit of %s changes the fingerprint", (edited) => {
  expect(isChangedBy(edited)).toBe(true);
});

test.for(["kv/unused/unused.go", "kv/cmd/main_test.go", "kv/kv.ts"])("an edit of %s does not", (edited) => {
  expect(isChangedBy(edited)).toBe(false);
});

test.for([
  ["./gone", /"\.\/gone" does not exist \(.*gone\); give a folder/],
  ["github.com/a/b", /does not exist.*a package with its version/],
  ["./kv/cmd/main.go", /is no folder/],
  ["./kv", /has no Go files/],
  ["./vendor/b.test/copy", /belongs to no Go module/],
  ["a.test/kv@latest", /no exact version.*such as @v1\.2\.3/],
  ["a.test/kv@1.2.3", /write @v1\.2\.3/],
] as const)("%s is refused", ([written, message]) => {
  expect(() => commandSourceOf({ written, base: temporaryFolder(files) })).toThrow(message);
});

test.for([
  ["github.com/a/b/cmd", ["github.com/a/b", "github.com/a/b/cmd"]],
  ["github.com/a/b/v8/cmd", ["github.com/a/b/v8", "github.com/a/b", "github.com/a/b/v8/cmd"]],
  ["a.test/cmd", ["a.test/cmd", "a.test"]],
] as const)("the modules that may hold %s, in the order of trying", ([path, modules]) => {
  expect(modulesThatMayHold(path)).toEqual(modules);
});

test("GOFLAGS also comes from the file of go env -w, and its tag turns assertions off", () => {
  vi.stubEnv("GOENV", join(temporaryFolder({ env: "GOPROXY=off\nGOFLAGS=-tags=no_antithesis_sdk\n" }), "env"));
  vi.stubEnv("GOFLAGS", "");
  expect(goFlagsOf(goSetting("GOFLAGS"))).toMatchObject({ tags: ["-tags=no_antithesis_sdk"], hasAssertions: false });
});

test("the cache keeps the four builds of a folder that were used last, and those of other folders", async () => {
  vi.stubEnv("FAULTLINE_CACHE", temporaryFolder());
  const get = (series: string, edit: number) => {
    const key = `${series}-${edit}`;
    const build = async (work: string): Promise<string> => {
      writeFileSync(factsPathOf(key), "{}");
      writeFileSync(join(work, "out"), key);
      return join(work, "out");
    };
    return cachedOrBuilt({ key, series, hasFacts: true, signal: new AbortController().signal, onNote() {}, build });
  };
  utimesSync((await get("go-b", 1)).path, 0, 0);
  for (const edit of [1, 2, 3, 4]) utimesSync((await get("go-a", edit)).path, edit, edit);
  for (const edit of [1, 5]) await get("go-a", edit);
  const kept = ["go-a-1", "go-a-3", "go-a-4", "go-a-5", "go-b-1"];
  expect(
    readdirSync(cacheFolder())
      .map((name) => name.slice(0, 6))
      .sort(),
  ).toEqual(kept.flatMap((key) => [key, key]));
});
