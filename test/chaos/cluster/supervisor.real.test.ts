import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { type AddressInfo, createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, onTestFinished, test } from "vitest";
import { connectionOwner } from "../../../chaos/cluster/link/connection-owner.ts";
import { runProgram } from "../../../chaos/cluster/process/run-program.ts";
import { type ProcessEnd, type ProcessStart, Supervisor } from "../../../chaos/cluster/process/supervisor.ts";
import { compiledFile } from "../../../chaos/cluster/programs.ts";
import { shellWord } from "../../../core/text.ts";
import { waitUntil } from "../../kit/wait-until.ts";
import { isAlive } from "./is-alive.ts";

let directory: string;
let supervisor: Supervisor;
let ends: ProcessEnd[];
beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), "faultline-supervisor-"));
  ends = [];
  supervisor = new Supervisor({ onEnd: (end) => ends.push(end), gracefulMs: 300 });
});
afterEach(async () => {
  await supervisor.close();
  rmSync(directory, { recursive: true });
});

const program = (name: string, source: string): ProcessStart => ({
  name,
  command: process.execPath,
  args: ["-e", source],
  env: { PATH: process.env["PATH"] },
  logFile: join(directory, `${name}.log`),
});
const counter = 'let n = 0; setInterval(() => console.log("tick " + n++), 10)';

const killed = { how: "SIGKILL", exitCode: null, signal: "SIGKILL", expected: true, askedBy: "SIGKILL" };
const ticksOf = (name: string) => readFileSync(join(directory, `${name}.log`), "utf8").split("\n").length - 1;

test("a process writes to its log, and kill returns after its end", async () => {
  await supervisor.start(program("a", counter));
  const pid = supervisor.pidOf("a");
  await waitUntil(() => ticksOf("a") > 2, "ticks in the log");
  await supervisor.kill("a");
  expect(isAlive(pid)).toBe(false);
  expect(supervisor.stateOf("a")).toBe("down");
  expect(ends).toEqual([{ name: "a", ...killed }]);
});

test("a paused process does nothing until it is resumed", async () => {
  await supervisor.start(program("a", counter));
  await waitUntil(() => ticksOf("a") > 2, "ticks in the log");
  expect(supervisor.pause("a")).toBe(true);
  expect(supervisor.pause("a")).toBe(false);
  expect(supervisor.stateOf("a")).toBe("paused");
  const pid = supervisor.pidOf("a");
  await waitUntil(() => readFileSync(`/proc/${pid}/stat`, "utf8").includes(") T "), "the process is stopped");
  const before = ticksOf("a");
  await supervisor.start(program("b", counter));
  await waitUntil(() => ticksOf("b") > 5, "ticks of a process that runs");
  expect(ticksOf("a")).toBe(before);
  expect(supervisor.resume("a")).toBe(true);
  await waitUntil(() => ticksOf("a") > before, "ticks after the pause");
});

test("a pause and a kill reach a child in a session of its own, if the server may have such children", async () => {
  const child =
    'require("node:child_process").spawn("sleep", ["999"], { detached: true, env: { PATH: process.env.PATH } })';
  await supervisor.start({ ...program("a", `console.log(String(${child}.pid))`), mayLeaveGroup: true });
  await waitUntil(() => ticksOf("a") > 0, "the id of the child");
  const pid = Number(readFileSync(join(directory, "a.log"), "utf8"));
  supervisor.pause("a");
  await waitUntil(() => readFileSync(`/proc/${pid}/stat`, "utf8").includes(") T "), "the child is stopped");
  await supervisor.kill("a");
  await waitUntil(() => !isAlive(pid), "the end of the child");
});

test("a kill reaches a daemon that has left its session, its parent and its environment", async () => {
  const daemon = `setsid -f env -i /bin/sh -c 'echo $$; exec sleep 999'; until [ -s "$0" ]; do sleep 0.02; done`;
  const start = program("a", "");
  await supervisor.start({ ...start, command: "sh", args: ["-c", daemon, start.logFile], mayLeaveGroup: true });
  const parent = supervisor.pidOf("a");
  await waitUntil(() => ticksOf("a") > 0 && !isAlive(parent), "the end of the parent");
  await supervisor.kill("a");
  await waitUntil(() => !isAlive(Number(readFileSync(start.logFile, "utf8"))), "the end of the daemon");
});

test("a process that ends by itself is reported as unexpected and can be started again", async () => {
  await supervisor.start(program("a", "setTimeout(() => process.exit(7), 50)"));
  await waitUntil(() => ends.length === 1, "the end");
  expect(ends).toEqual([{ name: "a", how: "exit code 7", exitCode: 7, signal: null, expected: false }]);
  await supervisor.start(program("a", counter));
  expect(supervisor.stateOf("a")).toBe("running");
});

test("stop sends SIGTERM first and kills a process that ignores it", async () => {
  await supervisor.start(program("deaf", `process.on("SIGTERM", () => {}); ${counter}`));
  await waitUntil(() => ticksOf("deaf") > 0, "ticks in the log");
  await supervisor.stop("deaf");
  expect(ends.at(-1)).toEqual({ name: "deaf", ...killed });
});

/** A shell script whose child writes its id to the log when it has set its handlers. */
async function startWrapper(script: string, source = counter): Promise<number> {
  const child = `${shellWord(process.execPath)} -e ${shellWord(`${source}; console.log("pid " + process.pid)`)}`;
  await supervisor.start({ ...program("a", ""), command: "sh", args: ["-c", script.replace("CHILD", () => child)] });
  const pidOfChild = () => Number(/pid (\d+)/.exec(readFileSync(join(directory, "a.log"), "utf8"))?.[1]);
  await waitUntil(() => pidOfChild() > 0, "the child");
  return pidOfChild();
}

test.each(["CHILD &", "setsid CHILD &"])("the server of the script `%s` runs until it is killed", async (script) => {
  const child = await startWrapper(script);
  await waitUntil(() => !existsSync(`/proc/${supervisor.pidOf("a")}`), "the end of the script");
  expect(supervisor.stateOf("a")).toBe("running");
  await supervisor.kill("a");
  expect(isAlive(child)).toBe(false);
  expect(ends).toMatchObject([{ how: "SIGKILL", expected: true }]);
});

test("stop waits for a server whose script ends first", async () => {
  const child = await startWrapper("CHILD; true", `process.on("SIGTERM", () => {}); ${counter}`);
  await supervisor.stop("a");
  expect(isAlive(child)).toBe(false);
  expect(ends).toMatchObject([{ how: "SIGKILL" }]);
});

test("a script that fails takes its children along", async () => {
  const child = await startWrapper(`CHILD & until [ -e ${directory}/go ]; do sleep 0.05; done; exit 3`);
  writeFileSync(join(directory, "go"), "");
  expect(await supervisor.ended("a")).toMatchObject({ exitCode: 3, expected: false });
  expect(isAlive(child)).toBe(false);
});

test("the connection of a script's child belongs to that member", async () => {
  const server = createServer().listen(0, "127.0.0.1");
  onTestFinished(() => void server.close());
  await once(server, "listening");
  const accepted = once(server, "connection");
  const { port } = server.address() as AddressInfo;
  await startWrapper("CHILD; true", `require("node:net").connect(${port}, "127.0.0.1")`);
  const [{ remotePort: localPort }] = await accepted;
  const connection = { localAddress: "127.0.0.1", localPort, remoteAddress: "127.0.0.1", remotePort: port };
  expect(connectionOwner(connection, [{ name: "a", process: supervisor.identityOf("a") }])).toBe("a");
});

test("a short program has ended when it exits, although its child keeps its pipes", async () => {
  const { exitCode, stdout } = await runProgram(["sh", "-c", "sleep 600 & echo $!"]);
  expect({ exitCode, isChildAlive: isAlive(Number(stdout)) }).toEqual({ exitCode: 0, isChildAlive: true });
  process.kill(Number(stdout));
});

test("a command that cannot be run is an error that names it", async () => {
  await expect(supervisor.start({ ...program("a", ""), command: join(directory, "absent") })).rejects.toThrow(
    /absent cannot be run/,
  );
  expect(supervisor.stateOf("a")).toBe("down");
});

test("close ends all processes, also paused ones", async () => {
  await supervisor.start(program("a", counter));
  await supervisor.start(program("b", counter));
  supervisor.pause("b");
  const pids = [supervisor.pidOf("a"), supervisor.pidOf("b")];
  await supervisor.close();
  expect(pids.map(isAlive)).toEqual([false, false]);
});

test("close also ends a process that is just starting", async () => {
  const starting = supervisor.start(program("a", counter));
  const pid = supervisor.pidOf("a");
  await supervisor.close();
  await starting;
  expect(isAlive(pid)).toBe(false);
  await expect(supervisor.start(program("b", counter))).rejects.toThrow(/supervisor is closed/);
});

test("the processes end when the drill ends with an uncaught error", async () => {
  const logFile = join(directory, "child.log");
  const source = `
    import { Supervisor } from ${JSON.stringify(compiledFile("chaos/cluster/process/supervisor.js"))};
    const supervisor = new Supervisor({ onEnd: () => {} });
    supervisor.start({ name: "a", command: process.execPath, args: ["-e", ${JSON.stringify(counter)}], env: {}, logFile: ${JSON.stringify(logFile)} })
      .then(() => { console.log(supervisor.pidOf("a")); setTimeout(() => { throw new Error("broken"); }, 100); });
  `;
  const drill = spawn(process.execPath, ["--input-type=module", "-e", source], {
    stdio: ["ignore", "pipe", "ignore"],
  });
  let output = "";
  drill.stdout.on("data", (bytes) => {
    output += bytes;
  });
  await Promise.all([once(drill, "exit"), waitUntil(() => output.endsWith("\n"), "the id of the process")]);
  const pid = Number(output.trim());
  expect(pid).toBeGreaterThan(0);
  await waitUntil(() => !isAlive(pid), "the end of the drill's process");
});
