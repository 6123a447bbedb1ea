/*
 * Loads a command from its bundle: one file instead of hundreds of modules, which makes it start several times faster.
 * `entry/bundler` writes the bundles. Without a current bundle, the same code is loaded from its modules.
 */

// An `import` of these would also load their optional parts, which takes some milliseconds.
const { existsSync, readdirSync, readFileSync, statSync, writeFileSync } = process.getBuiltinModule("node:fs");
const { createRequire } = process.getBuiltinModule("node:module");
const { join } = process.getBuiltinModule("node:path");
const { Script } = process.getBuiltinModule("node:vm");

/** The module that each bundle stands for, from `dist`. */
export const bundledModules = {
  etcd: "chaos/etcd.js",
  etcdctl: "chaos/ctl/etcdctl.js",
  etcdutl: "chaos/ctl/etcdutl.js",
  real: "entry/commands/real-commands.js",
  sim: "sim/commands/index.js",
  reports: "reports/commands.js",
} as const;
export type BundleName = keyof typeof bundledModules;

/** The modules that run as a thread or process of their own. They are bundled with the library. */
export const bundledPrograms = {
  "proxy-worker": "chaos/cluster/link/proxy-worker",
  "check-worker": "chaos/drill/observe/check-worker",
  "page-worker": "chaos/drill/record/page-worker",
  "watch-worker": "chaos/drill/targets/nodes/procedure/watch-worker",
  "store-host": "chaos/drill/targets/store/host/host",
  "go-worker": "entry/commands/go-worker",
  "disk-server": "chaos/drill/disk/fuse/server",
} as const;

const dist = join(import.meta.dirname, "../..");
/** The script of the command `faultline`. */
export const commandFile = join(dist, "faultline.js");
export const bundlesFolder = join(dist, "bundles");
export const bundlePath = (name: string, folder = bundlesFolder): string => join(folder, `${name}.cjs`);
/** V8's bytecode of the bundle. It fits only the Node that wrote it, so it is not part of the package. */
export const bytecodePath = (name: string, folder = bundlesFolder): string =>
  join(folder, `${name}.${process.version}.bytecode`);

/** @param importModule imports the module that the bundle stands for */
export async function loadBundled<Module>(name: BundleName, importModule: () => Promise<Module>): Promise<Module> {
  return isCurrent(name) ? runBundle<Module>(name) : importModule();
}

/** False if the bundle is missing, or if the compiler has run in this checkout after the bundle was written. */
export function isCurrent(name: string): boolean {
  const writtenMs = statSync(bundlePath(name), { throwIfNoEntry: false })?.mtimeMs;
  if (writtenMs === undefined) return false;
  return compilerRecords().every((file) => statSync(file).mtimeMs <= writtenMs);
}

function compilerRecords(): readonly string[] {
  const builds = join(dist, "../.tsbuild");
  const files = existsSync(builds) ? readdirSync(builds).filter((file) => file.endsWith(".tsbuildinfo")) : [];
  return files.map((file) => join(builds, file));
}

/** One of these files changes with each build or installation of the simulator. */
export const ownBuildFiles = (): readonly string[] => [bundlePath("sim"), ...compilerRecords()];

/**
 * The packages inside the bundles of commands. A member loads them at each start, which takes much longer from their own
 * files. package.json declares their exact versions, so that `npm audit` reports on the code that runs.
 */
export const bundledPackages = /^(?:@bufbuild\/protobuf|commander|pino|@prometheus-io\/client)(?:\/|$)/;

/** The options of esbuild for CommonJS that node:vm runs, as Jest also does. Such code cannot use `import()`. */
export const commonJsForm = {
  format: "cjs",
  supported: { "dynamic-import": false },
} as const;

/** The options of esbuild that make a bundle one function, which returns its exports. */
export const bundleForm = {
  ...commonJsForm,
  banner: { js: '(function (module, require, __dirname, importPackage) { "use strict";' },
  footer: { js: "return module.exports; })" },
};

/** Compiles every function. V8 accepts bytecode only under the flags that it was stored with, so they are reset first. */
export function writeBytecode(name: string, folder = bundlesFolder): void {
  const { setFlagsFromString } = process.getBuiltinModule("node:v8");
  const filename = bundlePath(name, folder);
  setFlagsFromString("--no-lazy");
  const script = new Script(readFileSync(filename, "utf8"), { filename });
  setFlagsFromString("--lazy");
  writeFileSync(bytecodePath(name, folder), script.createCachedData());
}

/** Replaces `require`, which cannot use stored bytecode in Node 20. */
export function runBundle<Module>(name: string, folder = bundlesFolder): Module {
  const [filename, bytecode] = [bundlePath(name, folder), bytecodePath(name, folder)];
  const cachedData = existsSync(bytecode) ? readFileSync(bytecode) : undefined;
  const script = new Script(readFileSync(filename, "utf8"), { filename, cachedData });
  return script.runInThisContext()({}, createRequire(filename), folder, (specifier: string) => import(specifier));
}
