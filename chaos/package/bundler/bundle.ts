/*
 * The second step of `npm run build`: joins the compiled modules of each command into one file, which
 * `reports/host/bundles.ts` loads. It also bundles the entry points of the library and the scripts of report pages.
 * `build.ts` names a new folder for them, and then moves it to `dist/bundles`.
 */

import assert from "node:assert";
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join, relative, sep } from "node:path";
import { type BuildOptions, build, type Plugin } from "esbuild";
import {
  bundledModules,
  bundledPackages,
  bundledPrograms,
  bundleForm,
  bundlePath,
  bundlesFolder,
  commonJsForm,
} from "../../../reports/host/bundles.ts";
import { scriptFiles } from "../../../reports/page/scripts.ts";
import { bundleForBrowser, packScript } from "../../../sim/scopes/browser-bundle.ts";
import { recordingPlugin } from "../../../sim/search/guided/recording-plugin.ts";
import { copyDeclarations } from "./bundle-types.ts";

const dist = dirname(bundlesFolder);
const draft = process.argv[2] ?? assert.fail("no folder is named; use npm run build");

/** This ES module is written for bundlers, and is needed synchronously. Its WebAssembly stays in its package. */
const demanglerBindings = "gecko-profiler-demangle/index_bg.js";

/** The modules that the library's users import. */
const entryPoints = ["index", "sim", "check"];
/** The files in `chaos/package/` import this folder. The error for a missing import quotes its name. */
const forwardersFolder = join(draft, "missing-if-faultline-was-not-built--install-its-packed-file");

/** Names stay, so that the stacks in logs and errors can be read. */
const commonOptions = {
  bundle: true,
  platform: "node",
  target: "node26",
  minifyWhitespace: true,
  minifySyntax: true,
  lineLimit: 120,
  metafile: true,
} as const satisfies BuildOptions;
const commonJsOptions = {
  ...commonOptions,
  ...commonJsForm,
  logOverride: { "empty-import-meta": "error" },
} as const satisfies BuildOptions;

/** The folder of an ES module at run time. Jest 29 has no `import.meta.dirname`. */
const libraryFolder = 'process.getBuiltinModule("node:url").fileURLToPath(new URL(".", import.meta.url))';

const isOurs = (path: string): boolean => path.startsWith(`${dist}${sep}`);

interface Rules {
  /** An expression for the folder of the bundle at run time. */
  readonly folder: string;
  /** The packages inside the bundle. All others are loaded from `node_modules`. */
  readonly packages?: RegExp;
}

const projectRules = ({ folder, packages }: Rules): Plugin => ({
  name: "project-rules",
  setup({ onLoad, onResolve }) {
    onResolve({ filter: /^[^./]/ }, ({ path, importer: user }) =>
      !isOurs(user) || packages?.test(path) || path === demanglerBindings ? undefined : { external: true },
    );
    // In a bundle, `import.meta` still describes the compiled module, so paths relative to it keep their meaning.
    onLoad({ filter: /\.js$/, namespace: "file" }, ({ path }) => {
      if (!isOurs(path)) return undefined;
      const atRunTime = (to: string): string =>
        `process.getBuiltinModule("node:path").join(${folder}, ${JSON.stringify(relative(bundlesFolder, to).replaceAll(sep, "/"))})`;
      const contents = readFileSync(path, "utf8")
        // esbuild finds the packages that are loaded on demand only in this form.
        .replaceAll('createRequire(import.meta.url)("', 'require("')
        .replaceAll("import.meta.url", `process.getBuiltinModule("node:url").pathToFileURL(${atRunTime(path)}).href`)
        // After an escaped dollar sign, it is the text of a message.
        .replaceAll(/(?<!\\\$\{)import\.meta\.dirname/g, atRunTime(dirname(path)));
      return { contents };
    });
  },
});

/**
 * Writes the entry points of the package as ES modules. They share their common code, so that each class exists once.
 *
 * @returns the files in the bundles
 */
async function writeLibrary(): Promise<readonly string[]> {
  const { metafile } = await build({
    ...commonOptions,
    entryPoints: [...entryPoints.map((name) => [name, name] as const), ...Object.entries(bundledPrograms)].map(
      ([out, module]) => ({ in: join(dist, `${module}.js`), out }),
    ),
    outdir: draft,
    format: "esm",
    splitting: true,
    banner: { js: 'const require = process.getBuiltinModule("node:module").createRequire(import.meta.url);' },
    plugins: [projectRules({ folder: libraryFolder })],
  });
  return Object.keys(metafile.inputs);
}

/**
 * Writes the entry points again as CommonJS, for Jest, whose `require` cannot load ES modules. One file holds all three, so
 * that each class exists once, and evaluates each on demand. Node's own `require` gets the ES modules. The file contains
 * commander, fast-check and jose, which have only ES modules.
 *
 * @returns the files in the bundle
 */
async function writeCommonJsLibrary(): Promise<readonly string[]> {
  const contents = entryPoints.map((name) => `exports.${name} = () => require("./${name}.js");`).join("\n");
  const outfile = join(draft, "library.cjs");
  const { metafile } = await build({
    ...commonJsOptions,
    stdin: { contents, resolveDir: dist },
    outfile,
    plugins: [projectRules({ folder: "__dirname", packages: /^(?:commander|fast-check|jose)$/ })],
  });
  return Object.keys(metafile.inputs);
}

function writeForwarders(): void {
  mkdirSync(forwardersFolder);
  for (const name of entryPoints) {
    writeFileSync(join(forwardersFolder, `${name}.js`), `export * from "../${name}.js";\n`);
    writeFileSync(join(forwardersFolder, `${name}.cjs`), `module.exports = require("../library.cjs").${name}();\n`);
  }
}

/** @returns the files in the bundle */
async function writeBundle(name: string, module: string): Promise<readonly string[]> {
  const { metafile } = await build({
    ...commonJsOptions,
    ...bundleForm,
    entryPoints: [join(dist, module)],
    outfile: bundlePath(name, draft),
    plugins: [
      ...(module.startsWith("sim/") || name === "real" ? [recordingPlugin] : []),
      projectRules({ folder: "__dirname", packages: bundledPackages }),
    ],
  });
  return Object.keys(metafile.inputs);
}

/** The licences of the bundled packages, which must accompany copies of their code. */
function licencesOf(files: readonly string[]): string {
  const folders = new Set(files.flatMap((file) => /^.*node_modules\/(?:@[^/]+\/)?[^/]+/.exec(file) ?? []));
  const texts = [...folders].sort().map((folder) => {
    const read = (file: string): string => readFileSync(join(folder, file), "utf8");
    const { name, version, license = "see below" } = JSON.parse(read("package.json"));
    const notices = readdirSync(folder).filter((file) => /^(?:licen[cs]e|notice)/i.test(file));
    return [`${name} ${version}: ${license}`, ...notices.map(read)].join("\n\n");
  });
  return texts.join("\n\n");
}

/** Writes the two scripts of report pages. Each begins with the licences of its packages, because pages are sent around. */
async function writePageScripts(): Promise<void> {
  const scriptOf = async (module: string): Promise<string> => {
    const { script, files } = await bundleForBrowser(join(dist, module));
    return `/*\n${licencesOf(files)}\n*/\n${script}`;
  };
  writeFileSync(join(draft, scriptFiles.page), await scriptOf("reports/page/browser/main.js"));
  writeFileSync(join(draft, scriptFiles.simulator), packScript(await scriptOf("sim/scopes/browser-worker.js")));
}

mkdirSync(draft);
await writePageScripts();
const library = [...(await writeLibrary()), ...(await writeCommonJsLibrary())];
writeForwarders();
const files = await Promise.all(Object.entries(bundledModules).map(([name, module]) => writeBundle(name, module)));
await copyDeclarations(entryPoints, { from: dist, to: join(draft, "types") });
writeFileSync(join(draft, "LICENSES.txt"), licencesOf([...library, ...files.flat()]));
