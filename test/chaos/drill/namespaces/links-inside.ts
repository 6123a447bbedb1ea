/*
 * Runs inside network namespaces, started by `namespace-links.real.test.ts`: three members that echo, and what each receives
 * while links are broken. Prints one JSON object with the observation after each step.
 */

import { type ChildProcess, spawn } from "node:child_process";
import { networkInterfaces } from "node:os";
import { createInterface } from "node:readline";
import { setTimeout as pause } from "node:timers/promises";
import { ownProgram } from "../../../../chaos/cluster/own-program.ts";
import { NamespaceLinks, peerPort } from "../../../../chaos/drill/link/namespace-links.ts";
import { probeMachine } from "../../../../chaos/drill/target.ts";
import { seededRandom } from "../../../../chaos/member/random.ts";
import { programTarget } from "../../../../chaos/targets/etcd/program.ts";
import { waitUntil } from "../../../kit/wait-until.ts";

/**
 * Echoes on its peer port, connects to the address that it receives on standard input, and prints events as JSON lines.
 */
const member = `
const net = require("node:net");
const say = (word) => console.log(JSON.stringify(word));
net.createServer((socket) => {
  socket.on("error", () => {});
  const from = socket.remoteAddress;
  socket.on("data", (bytes) => { say({ from, heard: String(bytes) }); socket.write("echo " + bytes); });
  say({ accepted: from });
  tell.push(socket);
}).listen(${peerPort}, "0.0.0.0", () => say("ready"));
const tell = [];
let dialled;
require("node:readline").createInterface({ input: process.stdin }).on("line", (line) => {
  const { dial, write, speak, mark } = JSON.parse(line);
  if (dial) {
    dialled = net.connect(${peerPort}, dial);
    dialled.on("connect", () => say({ connected: dial }));
    dialled.on("data", (bytes) => say({ answered: String(bytes) }));
    dialled.on("error", (error) => say({ failed: error.code }));
  }
  if (write) dialled.write(write);
  if (speak) for (const socket of tell) socket.write(speak);
  if (mark) setImmediate(() => setImmediate(() => say({ mark })));
});
`;

const links = new NamespaceLinks({
  directory: process.argv[2] ?? "",
  capabilities: (await probeMachine(programTarget(ownProgram), "netns")).capabilities,
  random: seededRandom("links"),
});
const names = ["a", "b", "c"];
const places = await links.open(names);
const hostOf = (name: string): string => places[names.indexOf(name)]?.peer.split(":")[0] ?? "";
const children = new Map<string, ChildProcess>();
const said = new Map<string, unknown[]>(names.map((name) => [name, []]));
for (const name of names) {
  const { command, args } = links.commandAt(name, { command: process.execPath, args: ["-e", member] });
  const child = spawn(command, args, { stdio: ["pipe", "pipe", "inherit"] });
  createInterface({ input: child.stdout }).on("line", (line) => said.get(name)?.push(JSON.parse(line)));
  children.set(name, child);
}

const tell = (name: string, order: { readonly [verb: string]: string }): void =>
  void children.get(name)?.stdin?.write(`${JSON.stringify(order)}\n`);
const has = (name: string, word: unknown): boolean =>
  said.get(name)?.some((each) => JSON.stringify(each) === JSON.stringify(word)) === true;
const until = (name: string, word: unknown): Promise<void> =>
  waitUntil(
    () => has(name, word),
    () => `${JSON.stringify(word)} from ${name}, which said ${JSON.stringify(said.get(name))}`,
  );

let marks = 0;
/** Returns when each member in turn has carried out its orders and read its sockets. The kernel delivers during a write. */
async function handledBy(...members: string[]): Promise<void> {
  for (const name of members) {
    const mark = `${++marks}`;
    tell(name, { mark });
    await until(name, { mark });
  }
}

const seen: { [what: string]: unknown } = {};
try {
  await Promise.all(names.map((name) => until(name, "ready")));
  seen["interfaces"] = Object.keys(networkInterfaces()).sort();
  tell("a", { dial: hostOf("b") });
  await until("a", { connected: hostOf("b") });
  await until("b", { accepted: hostOf("a") });
  tell("a", { write: "whole" });
  await until("a", { answered: "echo whole" });

  await links.cut([{ from: "a", to: "b" }]);
  tell("a", { write: "one way" });
  tell("b", { speak: "still heard" });
  await until("a", { answered: "still heard" });
  await handledBy("a", "b");
  seen["one way: b hears a"] = has("b", { from: hostOf("a"), heard: "one way" });
  tell("c", { dial: hostOf("b") });
  await until("c", { connected: hostOf("b") });
  await until("b", { accepted: hostOf("c") });
  seen["one way: c reaches b"] = true;
  await links.heal();
  await until("b", { from: hostOf("a"), heard: "one way" });
  seen["healed: what was lost is sent again"] = true;

  await links.cut([
    { from: "a", to: "b" },
    { from: "b", to: "a" },
  ]);
  tell("a", { write: "into the void" });
  tell("b", { speak: "also lost" });
  await until("c", { answered: "also lost" });
  await handledBy("a", "b", "a");
  seen["both ways: b hears a"] = has("b", { from: hostOf("a"), heard: "into the void" });
  seen["both ways: a hears b"] = has("a", { answered: "also lost" });
  seen["both ways: c hears b"] = has("c", { answered: "also lost" });
  await links.heal();
  await until("b", { from: hostOf("a"), heard: "into the void" });

  await links.clog("b");
  // Packets already in the queue can still arrive when the bucket closes.
  tell("a", { write: "held".repeat(1_000) });
  await handledBy("a", "b");
  seen["clogged: b has all of it"] = JSON.stringify(said.get("b")).includes("held".repeat(1_000));
  await links.heal();
  const heard = () => said.get("b")?.map((word) => (word as { readonly heard?: string }).heard ?? "") ?? [];
  await waitUntil(() => heard().join("").includes("held".repeat(1_000)), "the data that was held back");
  seen["unclogged: b has all of it"] = true;

  seen["law"] = await links.setParameters({ minDelayMs: 5, maxDelayMs: 9, lossPpm: 0, duplicatePpm: 0, reorderPpm: 0 });
  tell("a", { write: "on the old way" });
  await until("a", { failed: "ECONNRESET" });
  tell("a", { dial: hostOf("b") });
  await until("b", { accepted: "10.99.1.1" });
  tell("a", { write: "by proxy" });
  await until("a", { answered: "echo by proxy" });
  await links.cut([{ from: "a", to: "b" }]);
  tell("a", { write: "cut at the proxy" });
  await handledBy("a", "b");
  // The proxy runs in this process, so its timer of at most 9 ms fires before this one.
  await pause(10);
  await handledBy("b");
  seen["delayed and cut: b hears a"] = JSON.stringify(said.get("b")).includes("cut at the proxy");
  await links.heal();
  await links.setParameters({ minDelayMs: 0, maxDelayMs: 0, lossPpm: 1_000_000, duplicatePpm: 0, reorderPpm: 0 });
  tell("c", { write: "lost at random" });
  await handledBy("c", "b");
  seen["all is lost: b hears c"] = has("b", { from: hostOf("c"), heard: "lost at random" });
  await links.heal();
  await until("b", { from: hostOf("c"), heard: "lost at random" });
} finally {
  for (const child of children.values()) child.kill("SIGKILL");
  await links.close();
}
seen["interfaces for the next run"] = Object.keys(networkInterfaces());
process.stdout.write(`${JSON.stringify(seen)}\n`);
