/*
 * The script of a store file for the simulator.
 */
import { createRequire } from "node:module";
import { join } from "node:path";
import { compileFunction } from "node:vm";
import { expect, test } from "vitest";
import { bundleStore } from "../../../reports/load/bundle-store.ts";
import { temporaryFolder } from "../../kit/temporary-folder.ts";

const usesClient = 'import client from "client"; import { store } from "faultline"; export default store(client);';
const withClient = (client: string, more = {}) => ({
  "s.ts": usesClient,
  "node_modules/client/index.js": client,
  ...more,
});

async function bundled(files: { readonly [name: string]: string }, file = "s.ts") {
  const folder = temporaryFolder(files);
  const path = join(folder, file);
  return { ...(await bundleStore(path, "run a drill")), folder, path };
}

function evaluate({ code, path }: { readonly code: string; readonly path: string }) {
  const module = { exports: { default: undefined } };
  const required: string[] = [];
  const load = (name: string): unknown => {
    required.push(name);
    return name === "faultline" ? { store: (it: unknown) => it } : createRequire(import.meta.url)(name);
  };
  compileFunction(code, ["module", "exports", "require", "$faultlineEntry"])(module, module.exports, load, path);
  return { exported: module.exports.default, required };
}

test("a store's script has its packages, and each evaluation has their state anew", async () => {
  const script = await bundled(withClient('let n = 0; require("net"); module.exports = ++n;'));
  expect([evaluate(script), evaluate(script)]).toEqual(Array(2).fill({ exported: 1, required: ["net", "faultline"] }));
});

test("the script is equal in another folder, and its hash also if the packages are elsewhere", async () => {
  const client = 'module.exports = require("path").basename(__dirname);';
  const [first, second] = [await bundled(withClient(client)), await bundled(withClient(client))];
  expect(first.code).toBe(second.code);
  const hoisted = await bundled({ "a/s.ts": usesClient, "node_modules/client/index.js": client }, "a/s.ts");
  expect([hoisted.hash, evaluate(hoisted).exported]).toEqual([first.hash, "client"]);
  expect((await bundled(withClient(`${client} exports.x = 1;`))).hash).not.toBe(first.hash);
});

test("a client works without an optional package that is missing or only a native accelerator", async () => {
  const client = `module.exports = [() => require("absent"), () => require("bufferutil")].map((load) => {
    try { return load(); } catch ({ code }) { return code; }
  });`;
  const script = await bundled(withClient(client, { "node_modules/bufferutil/index.js": 'require("bindings")();' }));
  expect(evaluate(script).exported).toEqual(["MODULE_NOT_FOUND", "MODULE_NOT_FOUND"]);
});

test.each([
  ['require("node-gyp-build")(__dirname);', "node-gyp-build"],
  ['require("bindings")("addon");', "bindings"],
  ['require("./build/missing.node");', "./build/missing.node"],
  ['require("./addon.node");', "inner/addon.node"],
  ['require("./addon");', "inner/addon.node"],
])("a client with %s is refused with the chain of imports", async (inner, last) => {
  const more = { "node_modules/inner/index.js": inner, "node_modules/inner/addon.node": "" };
  await expect(bundled(withClient('require("inner");', more))).rejects.toThrow(
    `s.ts\n  imports client/index.js\n  imports inner/index.js\n  imports ${last}\nrun a drill`,
  );
});

test.each([
  ['import "absent/part";', "the package absent is not installed; run: npm install --save-dev absent"],
  [
    'import "a"; import "b";\nexport default { install: "get it",\n};',
    "s.ts: the packages a, b are not installed; run: npm install --save-dev a b\nif its server is not installed either, also run: get it",
  ],
  ["await 1; export {};", "Top-level await is currently not supported in the simulator"],
])("the file %s is refused", async (source, message) => {
  await expect(bundled({ "s.ts": source })).rejects.toThrow(message);
});
