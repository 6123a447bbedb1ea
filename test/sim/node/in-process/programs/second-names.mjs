// Second names, wrong arguments, and other ways to the clock.
import buffer from "node:buffer";
import crypto from "node:crypto";
import fs from "node:fs";
import http from "node:http";
import module from "node:module";
import hooks from "node:perf_hooks";
import readline from "node:readline";
import { PassThrough } from "node:stream";
import timers from "node:timers/promises";
import { promisify } from "node:util";
import threads from "node:worker_threads";

const attempt = async (work) => { try { await work(); console.log("works"); } catch (error) { console.log(error.code ?? error.name); } };
console.log(buffer.File === File, new File([], "a").constructor === File, http.WebSocket === WebSocket, crypto.rng === crypto.randomBytes);
console.log(hooks.performance === performance, hooks.PerformanceMark === PerformanceMark, threads.locks === navigator.locks);
for (const work of [
  () => crypto.randomInt(0), () => crypto.randomInt(2 ** 49), () => crypto.randomInt(1, 2, 3), () => crypto.getRandomValues(new Uint8Array(65537)),
  () => crypto.randomFillSync(Buffer.alloc(2), 1, 2), () => AbortSignal.timeout(1.5), () => setTimeout(() => {}, 1n),
  () => timers.setTimeout("1"), () => timers.setTimeout(1, 0, { ref: 1 }), () => { process.exitCode = "one"; }, () => process.exit(1.5),
  () => process.kill(process.pid, "SIGNONE"), () => performance.measure("a", "unset"), () => performance.measure("a", { start: 1, end: 2, duration: 3 }),
  () => fs.accessSync(".", 8), () => fs.readFile("a", "none", () => {}), () => fs.openAsBlob("none"), () => new File([]),
]) await attempt(work);

const histogram = hooks.createHistogram();
histogram.recordDelta();
await hooks.timerify(() => timers.setTimeout(5), { histogram })();
histogram.recordDelta();
console.log(histogram.count, histogram.min > 3e6);
{ using monitor = hooks.monitorEventLoopDelay(); console.log(monitor.enable()); }
performance.mark("a", { startTime: 1, detail: 2 });
performance.measure("b", { start: "a", duration: 4 });
console.log(JSON.stringify(performance.getEntries()), performance.measure("c", "a", "a").duration, performance.measure("d").startTime);

const url = URL.createObjectURL(new Blob(["blob"]));
console.log(await buffer.resolveObjectURL(url).text(), URL.revokeObjectURL(url), buffer.resolveObjectURL(url));
console.log(Buffer.from("a").buffer.byteLength > 1, Buffer.from(new ArrayBuffer(3), 1).byteOffset);

const input = new PassThrough(), read = [];
readline.createInterface({ input }).on("line", (line) => read.push(line));
for (const [text, ms] of [["a\r", 0], ["\nb\r", 150], ["\n", 0]]) await timers.setTimeout(ms, input.write(text));
console.log(read);

const made = fs.mkstempSync("made-"), { handle, path } = await fs.promises.mkstemp("made-");
await handle.writeFile("bytes").then(() => handle.close());
console.log(made.path.length, fs.fstatSync(made.fd).size, await (await fs.openAsBlob(path)).text());
const settings = { message: "a", nonce: "12345678", parallelism: 1, tagLength: 4, memory: 8, passes: 1 };
console.log(await promisify(crypto.argon2)("argon2id", settings), module.findPackageJSON(".", import.meta.url).endsWith("/package.json"));

const order = [], hold = (name, options) => navigator.locks.request("own", options, async (lock) => {
  order.push(`${name} ${lock?.mode}`);
  await timers.setTimeout(2);
  return order.length;
});
const held = [hold("a", { mode: "shared" }), hold("b", { mode: "shared" }), hold("c", {}), hold("d", { mode: "shared" })];
console.log(await Promise.all(held), await navigator.locks.request("own", (_) => hold("e", { ifAvailable: true })), order);
