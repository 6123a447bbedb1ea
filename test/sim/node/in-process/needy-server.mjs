// The node of needy.mjs. Its mode is "NEED-BUG": what it asks of its machine, and a mistake of its own.
import { execFileSync, spawn } from "node:child_process";
import fs from "node:fs";
import { createRequire } from "node:module";
import { createServer } from "node:net";

const require = createRequire(import.meta.url);
const [mode, directory, host, port] = process.argv.slice(2);
const [need, bug] = mode.split("-");
const hasRestarted = fs.existsSync(`${directory}/started`);
fs.writeFileSync(`${directory}/started`, "", { flush: true });

const [addon, library] = ["./fast.node", "no-such-package"];
const read = () => fs.readFileSync("/etc/app.conf");
function attempt(work, onError = () => {}) {
  try {
    return work();
  } catch (error) {
    return onError(error);
  }
}
const fail = (error) => { throw error; };
let answers = "all";
const ofRestart = (work) => () => hasRestarted && work();
/** The run without faults meets the file too, and does without it. */
const known = (onError) => () => attempt(read, (error) => hasRestarted && onError(error));
const needs = {
  probe: () => [fs.existsSync("/.dockerenv"), attempt(() => process.binding("util")), attempt(() => fs.readFileSync("/proc/self/cgroup"))],
  optional: () => [attempt(read, console.error), attempt(() => require(addon)), attempt(() => execFileSync("git"))],
  many: () => Array.from({ length: 300 }, (_, at) => fs.existsSync(`/etc/app.d/${at}`)),
  addon: () => require(addon),
  helper: () => spawn("helper").on("error", () => {}),
  deaf: () => attempt(read, () => { answers = "none"; setInterval(() => {}, 1_000); }),
  empty: () => attempt(read, () => (answers = "null")),
  backup: () => attempt(() => fs.mkdirSync("/var/lib/app", { recursive: true })),
  exit: ofRestart(() => attempt(read, () => process.exit(1))),
  test: ofRestart(() => fs.existsSync("/etc/app.conf") || fail(new Error("no settings"))),
  forget: ofRestart(() => attempt(read, () => (answers = "null"))),
  import: ofRestart(() => import(library)),
  library: () => attempt(() => require(library)),
  uncaught: known(fail),
  cause: known((cause) => fail(new Error("cannot recover", { cause }))),
  copied: known(({ message }) => fail(new TypeError(`cannot recover: ${message}`))),
  rejected: known((error) => Promise.reject(error)),
  silent: known(() => process.exit(1)),
  logged: known((error) => process.exit(1, console.error(error))),
  handled: known((error) => fail(error, process.on("uncaughtException", () => setTimeout(() => process.exit(1), 50)))),
  answered: known(({ message }) => (answers = message)),
};
needs[need]();
if (bug === "crash" && hasRestarted) undefined.field;
if (bug === "early") setTimeout(() => undefined.field, 700);

const folder = fs.openSync(directory, "r");
function answer([key, value]) {
  const path = `${directory}/key-${encodeURIComponent(key)}`;
  if (answers === "null") return null;
  if (answers !== "all") return { error: answers };
  if (value === undefined) return fs.existsSync(path) ? fs.readFileSync(path, "utf8") : null;
  fs.writeFileSync(`${directory}/draft`, value, { flush: bug !== "unsynced" });
  fs.renameSync(`${directory}/draft`, path);
  if (bug !== "unsynced") fs.fsyncSync(folder);
  return null;
}

const server = createServer({ allowHalfOpen: true }, (socket) => {
  let text = "";
  socket.on("error", () => {}).setEncoding("utf8").on("data", (bytes) => (text += bytes));
  socket.on("end", () => socket.end(text.endsWith("]") ? JSON.stringify(answer(JSON.parse(text))) : ""));
});
if (answers !== "none") server.listen(port, host);
