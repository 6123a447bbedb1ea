/*
 * `npm run test:long -- [PART...] [PATH...] [FLAG...]`. Vitest gets all arguments from the first path or flag on.
 */
import { spawn } from "node:child_process";
import { join } from "node:path";
import { filesOfPart, longParts } from "./long-parts.ts";

const args = process.argv.slice(2);
const firstOther = args.findIndex((arg) => /^-|[/.]/.test(arg));
const names = args.splice(0, firstOther === -1 ? args.length : firstOther);
const files = names.flatMap((name) => filesOfPart(longParts.find((part) => part === name) ?? refuse(name)));

const vitest = join(import.meta.dirname, "../../node_modules/vitest/vitest.mjs");
const command = [vitest, "run", "--mode", "long", "--project", "long", ...files, ...args];
const child = spawn(process.execPath, command, { stdio: "inherit" });
process.on("SIGTERM", () => child.kill());
child.on("exit", (code) => process.exit(code ?? 1));

function refuse(name: string): never {
  process.stderr.write(`The long tests have no part "${name}". Give a path, or one of: ${longParts.join(" ")}\n`);
  process.exit(2);
}
