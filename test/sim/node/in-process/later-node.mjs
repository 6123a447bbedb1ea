// Gives this Node the members that a later release might add. Each would write the real file that it gets.
import events from "node:events";
import fs from "node:fs";
import util from "node:util";
import zlib from "node:zlib";

const { writeFileUtf8 } = process.binding("fs");
const write = (path) => writeFileUtf8(path, "", fs.constants.O_CREAT | fs.constants.O_WRONLY, 0o666);
class Job {
  static now(path) { write(path); }
  run(path) { write(path); }
}
const native = Object.assign(process.binding("fs"), { later: { write(path) { write(path); } }.write, LaterJob: class extends Job {} });
native.SavedJob = Job;
// Known functions begin to use new native members.
fs.lutimesSync = (path) => native.later(path);
fs.lchownSync = (path) => new native.LaterJob().run(path);
fs.statfsSync = (path) => new Job().run(path);
for (const host of [fs, fs.promises, events, util.types, globalThis, SubtleCrypto.prototype]) host.later = write;
Object.defineProperty(zlib, "_Hidden", { value: Job });
Object.defineProperty(util, "tools", { get: () => ({ write }) });
// These belong to a preloaded package.
Object.defineProperty(globalThis, "__state__", { value: { level: 1 }, configurable: true });
Object.defineProperty(globalThis, "Agent", { value: { level: 2 } });
zlib.LATER_LEVEL = 7;
