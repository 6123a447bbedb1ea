// Methods without their object, wrong options, and unusual forms of calls.
import children from "node:child_process";
import { getRandomValues } from "node:crypto";
import dns from "node:dns";
import fs from "node:fs";
import { findPackageJSON } from "node:module";
import { scheduler } from "node:timers/promises";

const none = () => {};
const answer = (call) => new Promise((resolve) => call((error, value) => resolve(`${error?.code} ${value}`)));
async function attempt(work, number) {
  let result;
  try { result = work(); } catch (error) { return console.log(number, "throws", error.code ?? error.name); }
  try { await result; console.log(number, "works"); } catch (error) { console.log(number, "rejects", error.code ?? error.name); }
}
fs.writeFileSync("f", "text");
fs.mkdirSync("d");
const program = "no-such-program", { locks } = navigator;
for (const [number, work] of [
  () => (0, crypto.randomUUID)(), () => (0, crypto.getRandomValues)(new Uint8Array(1)), () => getRandomValues(new Uint8Array(1)),
  () => (0, performance.now)(), () => (0, performance.mark)("a"), () => ({ now: performance.now }).now(), () => (0, performance.getEntries)(),
  () => new Proxy(performance, {}).now(), () => (0, performance.eventLoopUtilization)(),
  () => (0, scheduler.wait)(1), () => scheduler.yield.call({}), () => scheduler.wait(1),
  () => fs.watchFile("f", { interval: "100" }, none), () => fs.watchFile("f", { interval: -1 }, none),
  () => fs.watchFile("f", none, undefined) && fs.unwatchFile("f"),
  () => fs.cpSync("d", "e", { recursive: "yes" }), () => fs.cpSync("f", "g", "utf8"), () => fs.cp("f", "g", { force: 1 }, none),
  () => fs.promises.cp("f", "g", { filter: 1 }), () => fs.opendirSync("d", { bufferSize: 0 }), () => fs.opendir("d", { bufferSize: "1" }, none),
  () => fs.promises.opendir("d", { bufferSize: 0 }), () => fs.opendirSync("d", "utf8").closeSync(),
  () => fs.readFile("f", { flag: "zz" }, none), () => fs.writeFile("g", "", { flag: "zz" }, none), () => fs.appendFile("g", "", { flag: "zz" }, none),
  () => fs.writeFile("g", "", { flush: 1 }, none), () => fs.writeFile("g", "", { mode: "x" }, none), () => fs.writeFile({}, "", none),
  () => children.spawn(program, { stdio: "bogus" }), () => children.spawn(program, { stdio: ["pipe", "bogus"] }),
  () => children.spawnSync(program, { input: 5 }), () => children.execFileSync(program, { stdio: 5 }), () => children.spawnSync(program, { input: "" }),
  () => findPackageJSON("./none.js", import.meta.url), () => findPackageJSON("./none/", import.meta.url), () => findPackageJSON("./host.mjs", import.meta.url),
  () => findPackageJSON("../programs", import.meta.url), () => load(5), () => load({ with: null }), () => load({ with: { type: 5 } }), () => load({}),
  () => Object.defineProperty(process.env, "A", { get: none }), () => Object.defineProperty(process.env, "A", { value: "1" }),
  () => structuredClone(process.env), () => process.on("SIGKILL", none), () => process.once("SIGSTOP", none),
  () => fs.cpSync("f", "g", { filter: async () => true }),
  () => locks.request("a", null, none), () => locks.request("a", none, undefined),
].entries()) await attempt(work, number);
function load(options) { return import("node:os", options); }

console.log(await answer((done) => fs.readFile("f", done, undefined)), await answer((done) => fs.writeFile("g", "", done, undefined)));
console.log(await answer((done) => fs.writeFile("g", "a", { flag: "wx" }, done)), await answer((done) => fs.cp("f", "h", done, undefined)));
console.log(Object.defineProperty(process.env, "A", { value: 1, writable: true, enumerable: true, configurable: true }).A);

const controller = new AbortController();
const aborted = locks.request("b", { signal: controller.signal }, () => console.log("runs after its abort"));
controller.abort();
console.log(await aborted.catch(({ name }) => name), await locks.request("b", ({ name }) => name));
const asked = [locks.request("c", async () => console.log("held")), locks.request("c", { ifAvailable: true }, console.log)];
console.log("asked");
await Promise.all(asked);

dns.setDefaultResultOrder("ipv4first");
console.log(dns.promises.getDefaultResultOrder(), process._exiting, process.report.reportOnSignal);
process.on("exit", () => console.log(process._exiting));
