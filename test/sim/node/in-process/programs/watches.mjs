import { once } from "node:events";
import fs from "node:fs";
import { setTimeout } from "node:timers/promises";

const failure = (work) => { try { work(); } catch (error) { return `${error.code} ${error.syscall}`; } };
fs.mkdirSync("a");
fs.mkdirSync("marks");
fs.writeFileSync("a/file", "1");
const seen = [];
const watchers = ["a", "a/file"].map((path) => fs.watch(path, (...event) => seen.push(`${path}: ${event}`)));
const marks = fs.watch("marks");
for (const [at, change] of [
  () => fs.writeFileSync("a/file", "2"),
  () => fs.chmodSync("a/file", 0o600),
  () => fs.renameSync("a/file", "a/moved"),
  () => fs.promises.appendFile("a/moved", "3"),
  () => fs.writeFileSync("a/new", "4"),
  () => fs.renameSync("a/new", "a/moved"),
  () => fs.mkdirSync("a/inner"),
  () => fs.rmSync("a/moved"),
].entries()) {
  await change();
  // All watches share one queue, so this event is the last.
  fs.mkdirSync(`marks/${at}`);
  await once(marks, "change");
  console.log(seen.splice(0));
}
for (const watcher of [...watchers, marks]) await once((watcher.close(), watcher), "close");
console.log(failure(() => fs.watch("none")));
fs.watch(import.meta.filename, { persistent: false });

const deep = fs.watch("a", { recursive: true });
fs.writeFileSync("a/inner/deep", "");
console.log(await once(deep, "change"));
deep.close();
setTimeout(5).then(() => fs.mkdirSync("marks/last"));
for await (const { eventType, filename } of fs.promises.watch("marks", { encoding: "hex" })) { console.log(eventType, filename); break; }

const polled = fs.watchFile("polled", { interval: 5 }, (now, before) => console.log(now.size, before.size, now.mtimeMs > 0));
const put = (text) => (fs.writeFileSync("draft", text), fs.renameSync("draft", "polled"));
for (const change of [() => {}, () => put("1"), () => put("22"), () => fs.rmSync("polled")]) await once((change(), polled), "change");
fs.unwatchFile("polled");

fs.writeFileSync("a/top", "top", { mode: 0o700 });
fs.symlinkSync("top", "a/link");
const names = [];
for await (const entry of await fs.promises.opendir("a", { recursive: true })) names.push(`${entry.parentPath}/${entry.name} ${entry.isFile()}`);
const open = fs.opendirSync("a/inner");
console.log(names.sort(), open instanceof fs.Dir, open.path, open.readSync().name, await open.read(), await open.close());
console.log(failure(() => open.readSync()), failure(() => fs.opendirSync("none")));
fs.cpSync("a", "b/c", { recursive: true, verbatimSymlinks: true });
await fs.promises.cp("a", "d", { recursive: true, dereference: true, filter: async (path) => !path.endsWith("deep") });
await new Promise((done) => fs.cp("a/inner/deep", "d/top", { force: false }, done));
console.log(["b", "d"].map((it) => fs.readdirSync(it, { recursive: true }).sort()), fs.readlinkSync("b/c/link"), fs.readFileSync("d/top", "utf8"), fs.statSync("d/link").mode);
for (const wrong of [["a", "e"], ["a", "a/inner", { recursive: true }], ["a/top", "d"], ["none", "e"], ["a/top", "d/top", { force: false, errorOnExist: true }]])
  await fs.promises.cp(...wrong).catch((error) => console.log(error.code));
const space = fs.statfsSync(".");
console.log(Object.keys(space), space.bavail <= space.blocks, space.ffree <= space.files, typeof (await fs.promises.statfs(".", { bigint: true })).bsize);
