/*
 * Keeps the imports between folders in one direction, so that a folder can be understood without those above it.
 */
import { expect, test } from "vitest";
import { resolveImport, type SourceFile, sourceFiles } from "./sources.ts";

/** What a folder may import besides itself. Files of the command line may also import `cliMay`. */
interface FolderRule {
  readonly may: readonly string[];
  readonly cliMay: readonly string[];
  readonly packages: readonly RegExp[];
}

const node = /^node:/;
const rules: { readonly [folder: string]: FolderRule } = {
  core: { may: [], cliMay: [], packages: [] },
  scenarios: { may: ["core"], cliMay: [], packages: [] },
  sim: {
    may: ["core", "scenarios"],
    cliMay: ["reports"],
    packages: [
      node,
      /^seedrandom/,
      /^fast-check$/,
      /^piscina$/,
      /^koffi$/,
      /^tar\/core$/,
      /^iced-x86$/,
      /^gecko-profiler-demangle\//,
      /^esbuild$/,
      /^(?:es-module-lexer\/minimal|cjs-module-lexer|resolve-pkg-maps)$/,
      /^@sinonjs\/fake-timers$/,
      /^@bufbuild\/protobuf\/wire$/,
    ],
  },
  chaos: {
    may: ["core", "scenarios"],
    cliMay: ["reports"],
    packages: [
      node,
      /^@grpc\//,
      /^@node-rs\/(?:bcrypt|crc32)$/,
      /^grpc-health-check$/,
      /^jose$/,
      /^koffi$/,
      /^lmdb$/,
      /^pino$/,
      /^selfsigned$/,
      /^@prometheus-io\/client$/,
      /^ws$/,
      /^zx(\/core)?$/,
      /^yaml$/,
      /^@bufbuild\/protobuf/,
    ],
  },
  reports: {
    may: ["scenarios"],
    cliMay: ["core"],
    packages: [node, /^commander$/, /^esbuild$/, /^(?:es-module-lexer\/minimal|get-tsconfig)$/, /^uplot$/],
  },
};
/** The folders and entry points that implement the command line, or write the files of its runs. */
const cliPlaces = [
  /^(?:sim|chaos\/(?:cluster|drill|program|runbook))\/commands\//,
  /^sim\/campaign\/(?!search\/)/,
  /^chaos\/(?:ctl|drill\/(?:record|search))\//,
  /^chaos\/(?:etcd-command|member\/main)\.ts$/,
  /^reports\/(?:cli|campaign)\//,
];
const isCli = (file: SourceFile): boolean => cliPlaces.some((place) => place.test(file.path));

function violations(file: SourceFile): string[] {
  const folder = file.path.split("/")[0] as string;
  const rule = rules[folder] as FolderRule;
  return file.imports.flatMap((specifier) => {
    const target = resolveImport(file, specifier);
    if (!specifier.startsWith(".")) {
      if (file.path.startsWith("core/wire/") && target.startsWith("@bufbuild/protobuf")) return [];
      // The built-in stores are files as a user writes them: no module imports them.
      if (file.path.startsWith("chaos/drill/targets/store/examples/")) return [];
      const cliPackage = isCli(file) && (node.test(target) || target === "commander");
      return cliPackage || rule.packages.some((pattern) => pattern.test(target))
        ? []
        : [`${file.path} imports ${target}`];
    }
    if (
      target === "core/text.ts" ||
      (["sim", "chaos"].includes(folder) && /^reports\/(socket-trace|paths|secrets)\.ts$/.test(target)) ||
      (folder === "sim" && /^reports\/(cache-folder|tsconfig|cpu-limit\/cpu-limit)\.ts$/.test(target)) ||
      (folder === "chaos" && /^reports\/(heap-size|native-library|signals|cli\/bundles)\.ts$/.test(target))
    )
      return [];
    const other = target.split("/")[0] as string;
    const allowed = other === folder || rule.may.includes(other) || (isCli(file) && rule.cliMay.includes(other));
    return allowed ? [] : [`${file.path} imports ${target}`];
  });
}

test("each folder imports only the folders below it", () => {
  const files = sourceFiles(Object.keys(rules));
  expect(files.length).toBeGreaterThan(50);
  expect(files.flatMap(violations)).toEqual([]);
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

test("no source file imports a test", () => {
  const found = sourceFiles(Object.keys(rules)).flatMap((file) =>
    file.imports
      .map((specifier) => resolveImport(file, specifier))
      .filter((target) => target.startsWith("test/"))
      .map((target) => `${file.path} imports ${target}`),
  );
  expect(found).toEqual([]);
});

/** Folders of chaos/member in order. Each may import earlier ones. Files directly in chaos/member may import all. */
const memberFolders = "disk log flags backend ports calls grpc metrics peers http services v2 web bootstrap".split(" ");
/** The folder below chaos/member; undefined for its top-level files. */
const memberFolder = (path: string): string | undefined => /^chaos\/member\/([^/]+)\//.exec(path)?.[1];

test("each folder of chaos/member imports only earlier folders", () => {
  const found = sourceFiles(["chaos"]).flatMap((file) => {
    const own = memberFolder(file.path);
    if (own === undefined) return [];
    if (!memberFolders.includes(own)) return [`${file.path} is in an unknown folder`];
    return file.imports
      .map((specifier) => resolveImport(file, specifier))
      .filter((target) => memberFolders.indexOf(memberFolder(target) ?? "") > memberFolders.indexOf(own))
      .map((target) => `${file.path} imports ${target}`);
  });
  expect(found).toEqual([]);
});

test("chaos/member imports no scenario", () => {
  const found = sourceFiles(["chaos"])
    .filter(({ path }) => path.startsWith("chaos/member/"))
    .flatMap((file) =>
      file.imports
        .map((specifier) => resolveImport(file, specifier))
        .filter((target) => target.startsWith("scenarios/"))
        .map((target) => `${file.path} imports ${target}`),
    );
  expect(found).toEqual([]);
});
