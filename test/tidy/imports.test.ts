/*
 * Keeps the imports in one direction, so that a folder can be understood without those after it.
 */
import { expect, test } from "vitest";
import { folders, placeOf } from "./folders.ts";
import { productFolders, resolveImport, sourceFiles } from "./sources.ts";

const files = sourceFiles(productFolders);
const imports = files.flatMap((file) =>
  file.imports.map((specifier) => ({
    from: file.path,
    to: resolveImport(file, specifier),
    isOurs: specifier.startsWith("."),
  })),
);
const textsOf = (found: typeof imports): string[] => found.map(({ from, to }) => `${from} imports ${to}`);

test("each source file lies in a listed folder, and each listed folder has files", () => {
  expect(files.map(({ path }) => path).filter((path) => placeOf(path) < 0)).toEqual([]);
  const used = new Set(files.map(({ path }) => placeOf(path)));
  expect(folders.filter((_, place) => !used.has(place))).toEqual([]);
});

test("each folder imports only those before it", () => {
  const upwards = imports.filter(({ from, to, isOurs }) => isOurs && (placeOf(to) < 0 || placeOf(to) > placeOf(from)));
  expect(textsOf(upwards)).toEqual([]);
});

test("a file has the place of its folder, and a test or a new folder has none", () => {
  expect(placeOf("scenarios/shape.ts")).toBeLessThan(placeOf("scenarios/plan/faults/faults.ts"));
  expect(placeOf("chaos/cli/index.ts")).toBeLessThan(placeOf("chaos/etcd-command.ts"));
  expect(["test/kit/setup.ts", "scenarios/new/file.ts", "index.ts"].map(placeOf)).toEqual([-1, -1, -1]);
});

test("core and scenarios import no package but that of the wire format", () => {
  const found = imports
    .filter(({ from, isOurs }) => !isOurs && /^(?:core|scenarios)\//.test(from))
    .filter(({ from, to }) => !(from.startsWith("core/wire/") && to.startsWith("@bufbuild/protobuf")));
  expect(textsOf(found)).toEqual([]);
});

/** What the order alone would allow. */
test.each([
  ["the member imports no scenario and no report", /^chaos\/member\//, /^(?:scenarios|reports(?!\/host\/))\//],
  ["only commands and the library join both worlds", /^chaos\/(?!cli\/|library\/|package\/)/, /^sim\//],
  [
    "only native guests need native code",
    /^(?:reports|sim(?!\/linux\/|\/targets\/etcd\/))\//,
    /^(?:lmdb|koffi|@node-rs\/.*)$/,
  ],
])("%s", (_, importer, forbidden) => {
  expect(textsOf(imports.filter(({ from, to }) => importer.test(from) && forbidden.test(to)))).toEqual([]);
});

test("other folders enter core only through its index", () => {
  const found = sourceFiles(["scenarios", "sim", "chaos", "reports"]).flatMap((file) =>
    file.imports
      .map((specifier) => resolveImport(file, specifier))
      .filter((target) => target.startsWith("core/") && !target.startsWith("core/wire/"))
      .filter(
        (target) => !["core/index.ts", "core/raft-only.ts", "core/store-only.ts", "core/text.ts"].includes(target),
      )
      .map((target) => `${file.path} imports ${target}`),
  );
  expect(found).toEqual([]);
});

/** The modules of core in order. Each may import itself and earlier ones, but no other module of its own line. */
const modules: readonly (readonly string[])[] = [
  [
    "ids",
    "errors",
    "assert",
    "bytes",
    "config",
    "counts",
    "coverage",
    "group-by.d",
    "inflight-map",
    "large-map",
    "ports",
    "step-budget",
    "sliced",
    "text",
    "request",
  ],
  ["raft", "mvcc", "lease", "auth"],
  ["peer"],
  ["input", "output"],
  ["storage", "watch"],
  ["apply"],
  ["server"],
  ["member"],
  ["start"],
  ["wire", "index", "raft-only", "store-only"],
];

test("each module of core imports only earlier modules", () => {
  const place = (path: string): number => {
    const module = (path.split("/")[1] as string).replace(/\.ts$/, "");
    return modules.findIndex((names) => names.includes(module));
  };
  const found = sourceFiles(["core"]).flatMap((file) => {
    const own = place(file.path);
    if (own < 0) return [`${file.path} belongs to no known module`];
    return file.imports
      .filter((specifier) => specifier.startsWith("."))
      .map((specifier) => resolveImport(file, specifier))
      .filter((target) => target.split("/")[1] !== file.path.split("/")[1])
      .filter((target) => place(target) > own || (place(target) === own && own === 1))
      .map((target) => `${file.path} imports ${target}`);
  });
  expect(found).toEqual([]);
});
