/*
 * Copies the version of package.json into the code, and into the commands that name the packed file. `npm version` runs it.
 */
import { readFileSync, writeFileSync } from "node:fs";

const { version } = JSON.parse(readFileSync("package.json", "utf8"));
const places = /(?<=faultlineVersion = ")[^"]+|(?<=faultline-)\d[\w.-]*(?=\.tgz)/g;

for (const file of ["scenarios/version.ts", "README.md", "docs/README.md", "docs/clients.md"])
  writeFileSync(file, readFileSync(file, "utf8").replace(places, version));
