/*
 * Packs the packages that are large when installed, and of which little code runs. A bundle that does not contain such a
 * package loads it from a compressed file of its own, so none of them is a dependency of Faultline's package.
 */

import { readFileSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { dirname, join } from "node:path";
import { type BuildOptions, build, type Plugin } from "esbuild";
import { bundleForm, bundlesFolder } from "../../reports/cli/bundles.ts";
import { compressModule } from "./compression.ts";

/** A file of WebAssembly becomes a module that exports its bytes. */
export const packedPackages = [
  "@grpc/grpc-js",
  "@sinonjs/fake-timers",
  "commander",
  "fzstd",
  "gecko-profiler-demangle/index_bg.js",
  "gecko-profiler-demangle/index_bg.wasm",
  "iced-x86",
  "jose",
  "pino",
  "piscina",
  "prom-client",
  "seedrandom",
  "selfsigned",
  "tar/header",
  "tar/pax",
  "ws",
  "yaml",
  "zx/core",
];

/** Returns the path of a packed package, relative to the bundles. */
export const packedFile = (name: string): string => `./packages/${name.replace("@", "").replace("/", "-")}.cjs`;

/** iced-x86 reads its WebAssembly from its own folder. Faultline does not ship that folder, so this embeds the file. */
const embeddingIced: Plugin = {
  name: "embedding-iced",
  setup({ onLoad }) {
    onLoad({ filter: /iced_x86\.js$/ }, ({ path }) => ({
      contents: readFileSync(path, "utf8").replace("require('fs').readFileSync(path)", "require('./iced_x86_bg.wasm')"),
    }));
  },
};

/**
 * Writes the files of all packed packages.
 *
 * @returns the files whose code they contain
 */
export async function writePackages(options: BuildOptions): Promise<readonly string[]> {
  const write = async (module: string, file: string): Promise<readonly string[]> => {
    const outfile = join(bundlesFolder, file);
    const { metafile } = await build({
      ...options,
      stdin: { contents: `module.exports = require(${JSON.stringify(module)});`, resolveDir: bundlesFolder },
      outfile,
      metafile: true,
      // Piscina needs @napi-rs/nice only to change the priority of a thread.
      external: [...bundleForm.external, "@napi-rs/nice"],
      loader: { ".wasm": "binary" },
      plugins: [embeddingIced],
    });
    compressModule(outfile);
    return Object.keys(metafile.inputs);
  };
  // Piscina starts its threads from the CommonJS file worker.js in its own folder.
  const piscinaWorker = join(dirname(createRequire(import.meta.url).resolve("piscina")), "worker.js");
  const files = await Promise.all([
    ...packedPackages.map((name) => write(name, packedFile(name))),
    write(piscinaWorker, "packages/worker.js"),
  ]);
  writeFileSync(join(bundlesFolder, "packages/package.json"), '{ "type": "commonjs" }\n');
  return files.flat();
}
