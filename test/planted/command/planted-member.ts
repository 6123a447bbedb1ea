/*
 * Bundles a member with a planted bug like the real one, with its packages and its bytecode. A search starts
 * hundreds of members, and each start of a plain bundle takes three times as much CPU time.
 */
import { writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { pathToFileURL } from "node:url";
import { build, type Plugin } from "esbuild";
import { bundledPackages, bundleForm, bundlePath } from "../../../reports/host/bundles.ts";
import { commonOptions, plantingPlugin } from "./bundle.ts";
import { checkout, type PlantedBug } from "./planted-bugs.ts";
import { PlantedCopy } from "./planted-copy.ts";

/** Like the real member, it loads most packages from `node_modules`. */
const otherPackages: Plugin = {
  name: "other-packages",
  setup: ({ onResolve }) =>
    onResolve({ filter: /^[^./]/ }, ({ path, importer }) =>
      bundledPackages.test(path) || importer.includes("node_modules") ? undefined : { external: true },
    ),
};

/**
 * Builds the member, uses it and removes it.
 *
 * @param use gets the script for FAULTLINE_MEMBER
 * @throws Error when the change does not fit the sources
 */
export const withPlantedMember = <Result>(bug: PlantedBug, use: (script: string) => Promise<Result>): Promise<Result> =>
  PlantedCopy.built(
    (program) => bundleMember(program, bug),
    ({ main }) => use(main),
  );

async function bundleMember(program: string, bug: PlantedBug): Promise<void> {
  const folder = dirname(program);
  await build({
    ...commonOptions,
    ...bundleForm,
    entryPoints: [join(checkout, "chaos/cli/etcd/etcd.ts")],
    outfile: bundlePath("etcd", folder),
    // The simulator shows the bundle in another folder, so it must not contain its own.
    banner: { js: `${bundleForm.banner.js} const bundleMeta = { url: __dirname + "/etcd.cjs", dirname: __dirname };` },
    define: { "import.meta": "bundleMeta" },
    plugins: [otherPackages, plantingPlugin(bug)],
  });
  const loader = JSON.stringify(pathToFileURL(join(checkout, "dist/reports/host/bundles.js")));
  const lines = [
    'import { enableCompileCache } from "node:module";',
    `import { compileBundle } from ${loader};`,
    "enableCompileCache(import.meta.dirname);",
    `export const { run } = compileBundle("etcd", import.meta.dirname)();`,
  ];
  writeFileSync(program, lines.join("\n"));
}
