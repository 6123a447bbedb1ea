/*
 * Loads a command from its bundle: one file instead of hundreds of modules, which makes it start several times faster.
 * `chaos/package/bundler` writes the bundles. Without a current bundle, the same code is loaded from its modules.
 */
import { cacheBytecode } from "./cache-folder.ts";

// An `import` of these would also load their optional parts, which takes some milliseconds.
const { existsSync, readdirSync, statSync } = process.getBuiltinModule("node:fs");
const { createRequire, flushCompileCache, getCompileCacheDir } = process.getBuiltinModule("node:module");
const { join } = process.getBuiltinModule("node:path");
const { isMainThread } = process.getBuiltinModule("node:worker_threads");

/** The module that each bundle stands for, from `dist`. */
export const bundledModules = {
  etcd: "chaos/cli/etcd/etcd.js",
  etcdctl: "chaos/ctl/etcdctl.js",
  etcdutl: "chaos/ctl/etcdutl.js",
  real: "chaos/cli/index.js",
  sim: "sim/cli/index.js",
  reports: "reports/cli/index.js",
} as const;
export type BundleName = keyof typeof bundledModules;

/** The modules that run as a thread or process of their own. They are bundled with the library. */
export const bundledPrograms = {
  "proxy-worker": "chaos/cluster/link/proxy-worker",
  "check-worker": "chaos/drill/observe/check-worker",
  "page-worker": "chaos/drill/record/page-worker",
  "watch-worker": "chaos/targets/nodes/procedure/watch-worker",
  "store-host": "chaos/targets/store/host/host",
  "go-worker": "chaos/cli/run/go-worker",
  "disk-server": "chaos/drill/disk/fuse/server",
} as const;

const dist = join(import.meta.dirname, "../..");
/** The script of the command `faultline`. */
export const commandFile = join(dist, "faultline.js");
export const bundlesFolder = join(dist, "bundles");
export const bundlePath = (name: string, folder = bundlesFolder): string => join(folder, `${name}.cjs`);

/** @param importModule imports the module that the bundle stands for */
export async function loadBundled<Module>(name: BundleName, importModule: () => Promise<Module>): Promise<Module> {
  cacheBytecode();
  return isCurrent(name) ? compileBundle<Module>(name)() : importModule();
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

/** The options of esbuild for CommonJS. Jest runs it in node:vm, where it cannot use `import()`. */
export const commonJsForm = {
  format: "cjs",
  supported: { "dynamic-import": false },
} as const;

/** The options of esbuild that make a bundle export one function, which runs its code and returns its exports. */
export const bundleForm = {
  ...commonJsForm,
  banner: { js: 'module.exports = function () { "use strict"; const module = {};' },
  footer: { js: "return module.exports; };" },
};

/**
 * Node caches a file before its code runs, when V8 has compiled almost none of its functions. With all of them in the
 * cache, a member or a short simulation needs a sixth less CPU time. V8's flags are those of the whole process, so only
 * the main thread changes them.
 */
export function compileBundle<Module>(name: string, folder = bundlesFolder): () => Module {
  const { setFlagsFromString } = process.getBuiltinModule("node:v8");
  const load = createRequire(import.meta.url);
  const isEager = isMainThread && getCompileCacheDir() !== undefined;
  if (isEager) setFlagsFromString("--no-lazy");
  try {
    return load(bundlePath(name, folder));
  } finally {
    if (isEager) setFlagsFromString("--lazy");
    // Node would write the cache at the exit, which a signal prevents.
    flushCompileCache();
  }
}
