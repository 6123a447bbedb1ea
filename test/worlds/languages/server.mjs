// The server of store.mjs.
import assert from "node:assert";
import { spawnSync } from "node:child_process";
import { once } from "node:events";
import { appendFileSync, existsSync, readFileSync } from "node:fs";
import { connect, createServer } from "node:net";
import { Worker } from "node:worker_threads";

const [, program, host, port, path, place, moment, mistake] = process.argv;
let hasMisbehaved = false;

function misbehave(missing) {
  if (mistake === "runtime") missing.load();
  if (mistake === "twin") missing.load();
  if (mistake === "raised") throw new Error("the index is behind");
  if (mistake === "assertion") assert.equal(missing, 1);
  if (mistake === "none") return meetReset();
}

async function meetReset() {
  const peer = createServer((accepted) => accepted.resetAndDestroy()).listen(0, "127.0.0.1");
  await once(peer, "listening");
  await once(connect(peer.address().port, "127.0.0.1"), "data").finally(() => peer.close());
}

async function reach(now) {
  if (moment !== now || hasMisbehaved) return;
  hasMisbehaved = true;
  const argv = [host, port, path, "alone", now, mistake];
  if (place === "main") misbehave();
  if (place === "child") spawnSync(process.execPath, [program, ...argv], { stdio: "inherit" });
  if (place === "thread") await new Promise((resolve) => new Worker(program, { argv }).on("exit", resolve));
  if (place === "handler") await Promise.resolve().then(misbehave).catch(console.log);
}

function answer(connection, record) {
  try {
    appendFileSync(path, record, { flush: true });
    connection.end(`${readFileSync(path)}.`);
  } catch (error) {
    console.error(error);
    connection.end();
    reach("fault");
  }
}

if (place === "alone") await misbehave();
console.log("loaded the index");
if (existsSync(path)) await reach("start");
process.on("SIGTERM", () => reach("stop").then(process.exit));
createServer({ allowHalfOpen: true }, (connection) => {
  const chunks = [];
  connection.on("error", console.error).on("data", (chunk) => chunks.push(chunk));
  connection.on("end", () => answer(connection, Buffer.concat(chunks)));
}).listen(port, host);
