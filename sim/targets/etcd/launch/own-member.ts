/*
 * Installs Faultline's member for a guest. The guest sees the program `faultline-etcd` in a folder of its own, with only
 * the files that it needs. So a checkout and an installed package give the same run, wherever they lie.
 */

import { existsSync, realpathSync } from "node:fs";
import { join } from "node:path";
import { assert } from "../../../../core/index.ts";
import { hashOf } from "../../../go/compile/cache.ts";
import { BuildError, RemovedFromCache } from "../../../go/compile/go/build-error.ts";
import { machineWithData } from "../../../linux/alone.ts";
import type { NativeCommand } from "../../../linux/command.ts";
import { NativeGuest, type Start } from "../../../linux/guest.ts";
import { processor } from "../../../linux/processor/current.ts";
import { keep, keepFile, kept, keptPathOf } from "../../store/shared-cache.ts";
import { runBriefly, withFlags } from "./native.ts";
import { packageTree } from "./package-tree.ts";

const root = "/faultline-member";
const dist = join(import.meta.dirname, "../../../..");
const shownBundle = `${root}/dist/bundles/etcd.cjs`;
/** Node's compile cache. It has only the bundle, and no guest adds to it, so that each start is the same. */
const shownCache = `${root}/cache`;
const cacheVariables = new Map([
  ["NODE_COMPILE_CACHE", shownCache],
  ["NODE_COMPILE_CACHE_READONLY", "1"],
]);

const [mainFile, loaderFile] = ["chaos/etcd-command.js", "reports/host/bundles.js"];
const toolFile = "chaos/ctl/etcdutl-command.js";
/** The parts of `dist` that load the bundle. */
const distFiles = [
  mainFile,
  loaderFile,
  "chaos/member/ports/file-descriptors.js",
  "core/text.js",
  "reports/host/cache-folder.js",
  "reports/host/exit-code.js",
  "reports/host/native-library.js",
  "reports/host/signals.js",
];
/** The packages that the member and `etcdutl` load from `node_modules`. */
const outsidePackages = ["lmdb", "koffi", "@node-rs/bcrypt", "@grpc/grpc-js", "jose", "selfsigned", "ws", "yaml", "zx"];

const manifestName = "member-package.json";
/** The names of the files in the cache. */
const keptNamesOf = (hash: string) => ({
  manifest: manifestName,
  bundle: `member-${hash}.cjs`,
  bytecode: `member-${hash}-${hashOf(JSON.stringify([process.execPath, process.versions, processor.names.text]))}.cache`,
});

/** Puts a bundle of the member into the cache, and returns its hash. @throws BuildError */
export function installMember(code: string): string {
  const hash = hashOf(code);
  const { manifest, bundle, bytecode } = keptNamesOf(hash);
  // Each use writes the files again, so that they cannot expire during a search.
  keepFile(manifest, JSON.stringify({ type: "module" }));
  keepFile(bundle, code);
  const compiled = keep(bytecode, kept<Bytecode>(bytecode) ?? bytecodeOf(hash));
  keepFile(bytecode, compiled.bytes);
  return hash;
}

/** The command that starts the installed member with this hash. @throws BuildError if the cache has lost it */
export function memberCommandOf(hash: string): NativeCommand {
  const { bytecode } = keptNamesOf(hash);
  const sources = sourcesOf(hash);
  const compiled = kept<Bytecode>(bytecode);
  if (compiled === undefined) throw new RemovedFromCache(`${keptPathOf(bytecode)} was removed`);
  return {
    words: [process.execPath, `${root}/dist/${mainFile}`],
    variables: cacheVariables,
    shown: new Map([...sources, [compiled.path, existingPathOf(bytecode)], ...shownPackages()]),
  };
}

/** Starts the `etcdutl` of this installation, as a drill does for any build of the member. */
export function startTool(words: readonly string[], start: Start): NativeGuest {
  const shown = new Map([
    [`${root}/package.json`, existingPathOf(manifestName)],
    ...[...distFiles, toolFile, "bundles/etcdutl.cjs"].map(shownOfDist),
    ...shownPackages(),
  ]);
  const tool = { words: [process.execPath, `${root}/dist/${toolFile}`], variables: cacheVariables, shown };
  return new NativeGuest({ ...start, commands: [withFlags(tool, words)] });
}

/** The path of a file in the guest, and its real path. */
type Shown = readonly [path: string, realPath: string];

const shownOfDist = (file: string): Shown => [`${root}/dist/${file}`, realpathSync(join(dist, file))];

function sourcesOf(hash: string): readonly Shown[] {
  const { manifest, bundle } = keptNamesOf(hash);
  return [
    [`${root}/package.json`, existingPathOf(manifest)],
    [shownBundle, existingPathOf(bundle)],
    ...distFiles.map(shownOfDist),
  ];
}

function existingPathOf(name: string): string {
  const path = keptPathOf(name);
  if (!existsSync(path)) throw new RemovedFromCache(`${path} was removed`);
  return realpathSync(path);
}

let packages: readonly Shown[] | undefined;

function shownPackages(): readonly Shown[] {
  packages ??= [...packageTree(outsidePackages, { from: dist, to: root })];
  return packages;
}

/** A file of Node's compile cache, and its path in the guest. */
interface Bytecode {
  readonly path: string;
  readonly bytes: Uint8Array;
}

/** A guest compiles the bundle, because it then gets the same bytes each time. @throws BuildError */
function bytecodeOf(hash: string): Bytecode {
  const machine = machineWithData();
  const { tree } = machine.disk;
  let directory = tree.root;
  for (const name of shownCache.split("/").slice(1)) {
    const child = tree.newDirectory(0o700);
    tree.add({ directory, name }, child);
    directory = child;
  }
  const script = `import(process.argv[1]).then(({ compileBundle }) => {
    require("node:module").enableCompileCache("${shownCache}");
    compileBundle("etcd");
  })`;
  const { exitCode, lines } = runBriefly(
    { words: [process.execPath], shown: new Map(sourcesOf(hash)) },
    ["-e", script, `${root}/dist/${loaderFile}`],
    machine,
  );
  if (exitCode !== 0)
    throw new BuildError(["Node cannot compile the bundle of the member; build it again", ...lines].join("\n"));
  const [folderName, folder] = [...directory.entries][0] ?? [];
  assert(folder?.type === "directory", "Node makes a folder for its version");
  const [fileName, file] = [...folder.entries][0] ?? [];
  assert(file?.type === "file" && folder.entries.size === 1, "Node caches the bundle alone");
  return { path: `${shownCache}/${folderName}/${fileName}`, bytes: file.content.read(0, file.content.size) };
}
