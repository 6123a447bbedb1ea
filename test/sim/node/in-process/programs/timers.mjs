import { AsyncLocalStorage } from "node:async_hooks";
import { stat } from "node:fs";
import timers from "node:timers/promises";
import { promisify } from "node:util";

process.nextTick(console.log, "tick");
Promise.resolve("promise").then(console.log);
console.log(await timers.setTimeout(2, "a"), await timers.setImmediate("b"), await promisify(setTimeout)(1, "c"));
await timers.setTimeout(90_000, 0, { signal: AbortSignal.timeout(5) }).catch((it) => console.log(it.code, it.cause.name));
let count = 0;
for await (const step of timers.setInterval(1, 2)) if ((count += step) > 4) break;
await new Promise((done) => setTimeout(function () { ++count < 9 ? this.refresh() : done(); }));
await new Promise((done) => setInterval(function (last) { if (++count === last) done(clearInterval(this)); }, 1, 12));
try { setTimeout("text"); } catch (error) { console.log(count, error.code); }
console.log(new Date(5), new Date() instanceof Date, new Date().constructor === Date, new (class extends Date {})(7).getTime());
const timer = setTimeout(() => {}, 5);
console.log(timer._idleTimeout, timer._destroyed, timer.close()._idleTimeout, timer._destroyed);
const storage = new AsyncLocalStorage();
const later = async () => {
  await timers.setTimeout(1);
  return new Promise((done) => setTimeout(() => stat(".", () => done(storage.getStore()))));
};
console.log(await Promise.all([storage.run(1, later), storage.run(2, later)]), storage.getStore());
await new Promise(() => {});
