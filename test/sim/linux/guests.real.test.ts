/*
 * Runs a C program as a native guest on a lone machine, and compares it with the same program on Linux.
 */
import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { type AddressInfo, connect, createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, beforeEach, expect, onTestFinished, test } from "vitest";
import { machineWithData, runAlone } from "../../../sim/linux/alone.ts";
import { NativeGuest, type NativeOptions } from "../../../sim/linux/guest.ts";
import type { Machine } from "../../../sim/machine/machine.ts";
import type { GuestExit } from "../../../sim/machine/process.ts";
import { SimRandom } from "../../../sim/machine/random.ts";
import { Sleepers } from "../../../sim/machine/sleepers.ts";
import { waitUntil } from "../../kit/wait-until.ts";
import { compiledC, whyNotNative } from "./native.ts";

const reason = whyNotNative();
const folder = mkdtempSync(join(tmpdir(), "faultline-native-"));
let probe = "";

beforeAll(() => {
  if (reason === undefined) probe = compiledC("probe", folder);
});
beforeEach(({ skip }) => skip(reason !== undefined, reason));
afterAll(() => rmSync(folder, { recursive: true }));

const run = (words: readonly string[], options: Partial<NativeOptions> = {}, machine: Machine = machineWithData()) =>
  runAlone(machine, (start) => new NativeGuest({ ...start, commands: [{ words }], ...options }), 3_600_000);

test.for([
  "files",
  "locks",
  "mappings",
  "sockets",
  "polling",
  "signals",
  "processes",
  "robust",
  "deadlock",
  "backlog",
  "threads",
])("a guest gets the results of Linux for %s", (topic) => {
  const real = execFileSync(probe, [topic], { cwd: mkdtempSync(join(folder, "real-")), encoding: "utf8" });
  expect(run([probe, topic])).toMatchObject({ exitCode: 0, lines: real.trimEnd().split("\n") });
});

test("the seed alone decides races, random numbers, addresses, ids and times", () => {
  const [first, again, other] = [1, 1, 2].map((seed) => run([probe, "chance"], { random: new SimRandom(seed) }).lines);
  expect(again).toEqual(first);
  expect(other).not.toEqual(first);
  expect(Number(first?.[0]?.replace("counter: ", ""))).toBeLessThan(300);
});

test("a sleep takes virtual time", () => {
  expect(run(["sh", "-c", "sleep 1800; date"]).lines).toEqual(["Thu Jan  1 00:30:00 UTC 2026"]);
});

test("a store into a mapping survives the end of its process, and a power loss only after a sync of its page", () => {
  const machine = machineWithData();
  const stored = (): readonly string[] => run(["sh", "-c", "od -An -tu1 -w4096 a | cut -c1-4"], {}, machine).lines;
  expect(run([probe, "stores"], {}, machine).exitCode).toBe(0);
  expect(stored()).toEqual(["   1", "   2"]);
  machine.disk.tree.losePower({ below: () => 0 });
  expect(stored()).toEqual(["   0", "   2"]);
});

test("a thread stalls before a call, and the stall names both", () => {
  const machine = machineWithData();
  const places: string[] = [];
  machine.stalls.add({
    ...{ firstSite: 1, lastSite: Number.MAX_SAFE_INTEGER, byMs: 4_000, restMs: 0, random: new SimRandom(1) },
    onStall: ({ stack = [] }) => places.push(...stack.map((frame) => `${frame.function} in ${frame.file}`)),
  });
  expect(run(["echo", "late"], {}, machine).lines).toEqual(["late"]);
  expect(places).toContain("write in thread echo");
  expect(machine.timeline.nowMs).toBeGreaterThan(2_000);
});

test("of the threads of a pipeline, only those that wait become sleepers", () => {
  const machine = machineWithData();
  const places: string[] = [];
  machine.stalls.addRule(
    new Sleepers({
      firstSite: 1,
      lastSite: Number.MAX_SAFE_INTEGER,
      percent: 100,
      random: new SimRandom(1),
      wakeNs: { min: 9e9, max: 9e9 },
      goroutines: [],
      isOwn: () => true,
      onStall: ({ stack = [] }) => places.push(...stack.map((frame) => `${frame.function} in ${frame.file}`)),
    }),
  );
  expect(run(["sh", "-c", "(sleep 1; echo late) | head -1"], {}, machine).lines).toEqual(["late"]);
  expect(places).toEqual(["read in thread head"]);
  expect(Math.floor(machine.timeline.nowMs / 1_000)).toBe(9);
});

test("a node ends with the first of its commands", () => {
  const commands = [{ words: ["sleep", "100"] }, { words: ["sh", "-c", "sleep 1; exit 7"] }];
  expect(run([], { commands }).exitCode).toBe(7);
});

test("a thread that waits in a loop without a call lets the others run", () => {
  expect(run([probe, "spin"])).toMatchObject({ exitCode: 0, lines: ["counter: 1"] });
});

test("a remark names a thread that spins for long", () => {
  const remarks: string[] = [];
  run([probe, "idle"], { onRemark: (text) => remarks.push(text) });
  expect(remarks).toEqual([expect.stringMatching(/ of probe spin for a second in (?:idle|main)/)]);
});

test("the sites of stalls do not depend on the length of an argument", () => {
  expect(run([probe, "depth", "x".repeat(100)]).lines).toEqual(run([probe, "depth"]).lines);
});

test.for([
  ["loop", /^probe on lone computes for 50 ms of CPU time without waiting: thread \d+ \(probe\) is in (?:loop|main)/],
  ["rare_calls", /^probe on lone computes for 50 ms of CPU time without waiting/],
  ["missing", /^probe on lone needs remap_file_pages, which the simulator lacks; .* faultline drill$/],
] as const)("%s: the run ends without an exit, and says why", ([topic, obstacle]) => {
  expect(run([probe, topic], { computeMsMax: 50 })).toMatchObject({
    exitCode: undefined,
    obstacle: expect.stringMatching(obstacle),
  });
});

test.for([
  ["no-such-program", "the program or its interpreter does not exist"],
  [import.meta.dirname, "EACCES"],
] as const)("a command that is no program is named: %s", ([word, why]) => {
  expect(run([word]).obstacle).toBe(`lone cannot start ${word}: ${why}`);
});

function exitOf(topic: string): GuestExit {
  const exits: GuestExit[] = [];
  expect(run([probe, topic], { onExit: (exit) => exits.push(exit) }).lines).toEqual([]);
  return exits[0] ?? expect.unreachable();
}

test.for(["crash", "handled_crash"])("%s: the end has the signal, its address and its stack", (topic) => {
  const exit = exitOf(topic);
  expect(exit).toMatchObject({
    program: "probe",
    status: { signal: "SIGSEGV", sender: "kernel" },
    fault: { address: 16 },
  });
  expect(exit.stack?.[0]).toMatchObject({ module: "probe", isOwn: true });
});

test("a crash has the last calls", () => {
  expect(exitOf("crash").lastCalls?.at(-1)).toMatch(/openat\(-100, .*\) "settings" = ENOENT$/);
});

test("a guest reaches no socket, file or process of this test", async () => {
  const [file, socketPath] = [join(folder, "kept"), join(folder, "socket")];
  writeFileSync(file, "kept", { mode: 0o666 });
  const { mode } = statSync(file);
  let connections = 0;
  const onConnection = (): number => ++connections;
  const servers = [
    createServer(onConnection).listen(0, "127.0.0.1"),
    createServer(onConnection).listen(socketPath),
  ] as const;
  const bystander = spawn("cat");
  onTestFinished(() => {
    for (const server of servers) server.close();
    bystander.kill();
  });
  await Promise.all(servers.map((server) => once(server, "listening")));
  const { port } = servers[0].address() as AddressInfo;

  expect(run([probe, "escape", `${port}`, socketPath, file, `${bystander.pid}`]).lines).toEqual([
    ...["tcp: ECONNREFUSED", "unix: ENOENT", "read: 4", "write: EACCES", "write through a link: EACCES", "map: EACCES"],
    ...["protect: EACCES", "truncate: EACCES", "chmod: EPERM", "rename: EROFS", "unlink: EROFS", "kill: ESRCH"],
  ]);
  expect([readFileSync(file, "utf8"), statSync(file).mode]).toEqual(["kept", mode]);
  bystander.stdin.write("alive");
  expect(`${await once(bystander.stdout, "data")}`).toBe("alive");
  // A connection of the guest would be accepted before these.
  const own = [connect(port, "127.0.0.1"), connect(socketPath)];
  await Promise.all([...own.map((socket) => once(socket, "connect")), ...servers.map((it) => once(it, "connection"))]);
  for (const socket of own) socket.destroy();
  expect(connections).toBe(2);
});

test("no guest survives a supervisor that gets SIGKILL", async () => {
  const script = `
    import { machineWithData, runAlone } from "${new URL("../../../dist/sim/linux/alone.js", import.meta.url)}";
    import { NativeGuest } from "${new URL("../../../dist/sim/linux/guest.js", import.meta.url)}";
    import { readFileSync, readSync, writeSync } from "node:fs";
    const onLine = () => {
      writeSync(1, readFileSync("/proc/thread-self/children"));
      readSync(0, Buffer.alloc(1));
    };
    const commands = [{ words: ["sh", "-c", "sleep 9 & sleep 1; echo; wait"] }];
    runAlone(machineWithData(), (start) => new NativeGuest({ ...start, commands, onLine }), 5000);`;
  const supervisor = spawn(process.execPath, ["--input-type=module", "-e", script], {
    stdio: ["pipe", "pipe", "inherit"],
  });
  onTestFinished(() => void supervisor.kill("SIGKILL"));
  const guests = `${await once(supervisor.stdout, "data")}`.trim().split(" ");
  const lives = (id: string): boolean => existsSync(`/proc/${id}/cwd`);
  expect(guests.filter(lives)).toHaveLength(2);
  supervisor.kill("SIGKILL");
  await waitUntil(() => !guests.some(lives), "the guests have ended");
});
