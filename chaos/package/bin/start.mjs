/*
 * Starts one of the package's compiled programs. This folder needs no build, so that an install from git that could not
 * build can say so.
 */
const { existsSync } = process.getBuiltinModule("node:fs");

/** @param {string} path from `dist` */
export async function start(path) {
  const url = new URL(`../../../dist/${path}`, import.meta.url);
  if (existsSync(url)) return import(url.href);
  process.stderr.write(
    "faultline: this copy was not built, probably because it was installed from git without scripts; install the packed file of a release, or allow the script `prepare` (in a checkout: npm run build)\n",
  );
  process.exitCode = 3;
}
