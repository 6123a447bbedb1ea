/*
 * Installs Faultline's member for a guest. The guest sees the program `faultline-etcd` in a folder of its own, with only
 * the files that it needs. So a checkout and an installed package give the same run, wherever they lie.
 */

import { existsSync, readFileSync, realpathSync } from "node:fs";
import { createRequire } from "node:module";
import { basename, dirname, join } from "node:path";
import { assert } from "../../../../../core/index.ts";
import { hashOf } from "../../../compile/cache.ts";
import { BuildError, RemovedFromCache } from "../../../compile/go/build-error.ts";
import { machineWithData } from "../../../native/alone.ts";
import type { NativeCommand } from "../../../native/command.ts";
import { NativeGuest, type Start } from "../../../native/guest.ts";
import { keepFile, keptPathOf } from "../../store/kept.ts";
import { runBriefly, withFlags } from "./native.ts";

const root = "/faultline-member";
const shownBundles = `${root}/dist/bundles`;
const dist = join(import.meta.dirname, "../../../../..");
/** The loader looks for these two files. */
const shownBundle = `${shownBundles}/etcd.cjs`;
const shownBytecode = `${shownBundles}/etcd.${process.version}.bytecode`;

const [mainFile, loaderFile] = ["chaos/etcd-command.js", "reports/cli/bundles.js"];
const toolFile = "chaos/ctl/etcdutl-command.js";
/** The parts of `dist` that load the bundle, and those that the bundle loads. */
const distFiles = [
  mainFile,
  loaderFile,
  "chaos/member/ports/file-descriptors.js",
  "core/text.js",
  "reports/exit-code.js",
  "reports/native-library.js",
  "bundles/packages",
];
/** These have native libraries, so no bundle contains them. */
const outsidePackages = ["lmdb", "koffi", "@node-rs/bcrypt", "@node-rs/crc32"];

const manifestName = "member-package.json";
/** The names of the files in the cache. */
const keptNamesOf = (hash: string) => ({
  manifest: manifestName,
  bundle: `member-${hash}.cjs`,
  bytecode: `member-${hash}-${hashOf(JSON.stringify([process.execPath, process.versions]))}.bytecode`,
});

/** Puts a bundle of the member into the cache, and returns its hash. @throws BuildError */
export function installMember(code: string): string {
  const hash = hashOf(code);
  const { manifest, bundle, bytecode } = keptNamesOf(hash);
  // Each use writes the files again, so that they cannot expire during a search.
  keepFile(manifest, JSON.stringify({ type: "module" }));
  keepFile(bundle, code);
  keepFile(bytecode, existsSync(keptPathOf(bytecode)) ? readFileSync(keptPathOf(bytecode)) : bytecodeOf(hash));
  return hash;
}

/** The command that starts the installed member with this hash. @throws BuildError if the cache has lost it */
export const memberCommandOf = (hash: string): NativeCommand => ({
  words: [process.execPath, `${root}/dist/${mainFile}`],
  shown: new Map([
    ...sourcesOf(hash),
    [shownBytecode, existingPathOf(keptNamesOf(hash).bytecode)],
    ...packagesOf(outsidePackages, dist, root),
  ]),
});

/** Starts the `etcdutl` of this installation, as a drill does for any build of the member. */
export function startTool(words: readonly string[], start: Start): NativeGuest {
  const shown = new Map([
    [`${root}/package.json`, existingPathOf(manifestName)],
    ...[...distFiles, toolFile, "bundles/etcdutl.cjs.br"].map(shownOfDist),
    ...packagesOf(outsidePackages, dist, root),
  ]);
  const tool = { words: [process.execPath, `${root}/dist/${toolFile}`], shown };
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
    // The loader demands that the compressed form exists. It reads only the plain one, so any file will do.
    [`${shownBundle}.br`, existingPathOf(manifest)],
    ...distFiles.map(shownOfDist),
  ];
}

function existingPathOf(name: string): string {
  const path = keptPathOf(name);
  if (!existsSync(path)) throw new RemovedFromCache(`${path} was removed`);
  return realpathSync(path);
}

interface Manifest {
  readonly dependencies?: object;
  readonly optionalDependencies?: object;
}

/**
 * Each package gets its dependencies in a `node_modules` of its own, however the package manager has arranged them.
 * Those that are not installed are left out, as the libraries for other systems are.
 *
 * @param user the real folder from which the packages are required
 * @param shownUser that folder in the guest
 */
function packagesOf(names: readonly string[], user: string, shownUser: string): readonly Shown[] {
  const { resolve } = createRequire(join(user, "index.js"));
  return names.flatMap((name) => {
    const candidates = resolve.paths(name)?.map((folder) => join(folder, name, "package.json"));
    const manifest = candidates?.find((path) => existsSync(path));
    if (manifest === undefined) return [];
    const [path, realPath] = [`${shownUser}/node_modules/${name}`, realpathSync(dirname(manifest))];
    const { dependencies, optionalDependencies }: Manifest = JSON.parse(readFileSync(manifest, "utf8"));
    return [[path, realPath], ...packagesOf(Object.keys({ ...dependencies, ...optionalDependencies }), realPath, path)];
  });
}

/** A guest compiles the bundle, because it then gets the same bytes each time. @throws BuildError */
function bytecodeOf(hash: string): Uint8Array {
  const machine = machineWithData();
  const { tree } = machine.disk;
  let directory = tree.root;
  for (const name of shownBundles.split("/").slice(1)) {
    const child = tree.newDirectory(0o700);
    tree.add({ directory, name }, child);
    directory = child;
  }
  const script = 'import(process.argv[1]).then(({ writeBytecode }) => writeBytecode("etcd"))';
  const { exitCode, lines } = runBriefly(
    { words: [process.execPath], shown: new Map(sourcesOf(hash)) },
    ["-e", script, `${root}/dist/${loaderFile}`],
    machine,
  );
  if (exitCode !== 0)
    throw new BuildError(["Node cannot compile the bundle of the member; build it again", ...lines].join("\n"));
  const file = directory.entries.get(basename(shownBytecode));
  assert(file?.type === "file", "the loader writes the bytecode beside the bundle");
  return file.content.read(0, file.content.size);
}
