/*
 * Leaves the script `prepare` out of the packed package.json. A packed file is built already, but package managers warn of
 * the script or refuse it. `npm pack` runs this file with "strip" before it packs, and with "restore" afterwards.
 */
import { readFileSync, renameSync, writeFileSync } from "node:fs";

const kept = ".tsbuild/package.json.before-pack";

if (process.argv[2] === "restore") renameSync(kept, "package.json");
else {
  const text = readFileSync("package.json", "utf8");
  writeFileSync(kept, text);
  writeFileSync("package.json", text.replace(/^ *"prepare": .*\n/m, ""));
}
