// Loaded before a replica of the reproductions. It shifts the clock by SKEW_MS, and holds each `sync` or `datasync` of a
// file while the file HOLD.sync or HOLD.datasync exists.
import { existsSync } from "node:fs";
import { open } from "node:fs/promises";
import { setTimeout as sleep } from "node:timers/promises";

const now = Date.now;
Date.now = () => now() + Number(process.env.SKEW_MS);

const handle = await open(import.meta.filename);
const prototype = Object.getPrototypeOf(handle);
await handle.close();
for (const method of ["sync", "datasync"]) {
  const original = prototype[method];
  prototype[method] = async function () {
    while (existsSync(`${process.env.HOLD}.${method}`) && (await this.stat()).isFile()) await sleep(10);
    return original.call(this);
  };
}
