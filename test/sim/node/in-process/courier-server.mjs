// n1 keeps the keys in a log, and n2 passes all calls on to it over one connection.
// "deaf": n2 never gives that connection up. "hasty": n1 syncs its log without waiting for the write before.
import fs from "node:fs";
import { connect, createServer } from "node:net";
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";

const [mode, directory, host, port, keeper, keeperPort] = process.argv.slice(2);
const ignore = () => {};
const onLines = (input, handle) => createInterface({ input }).on("error", ignore).on("line", handle);
const parsed = (line) => { try { return [JSON.parse(line)]; } catch { return []; } };

async function keep() {
  const log = await fs.promises.open(`${directory}/log`, "a+");
  const data = new Map((await log.readFile("utf8")).split("\n").flatMap(parsed));
  await log.sync();
  fs.fsyncSync(fs.openSync(directory, "r"));
  async function answer([key, value]) {
    if (value === undefined) return data.get(key) ?? null;
    const written = log.write(`\n${JSON.stringify([key, value])}\n`);
    await (mode === "hasty" ? sleep(1) : written);
    await Promise.all([log.sync(), written]);
    data.set(key, value);
    return null;
  }
  let turn = Promise.resolve();
  createServer((socket) => {
    onLines(socket.on("error", ignore), (line) => {
      for (const call of parsed(line)) turn = turn.then(async () => socket.write(`${JSON.stringify(await answer(call))}\n`));
    });
  }).listen(keeperPort, host);
}

let link;
function pass(text, client) {
  if (link === undefined || link.socket.destroyed) {
    const [socket, clients] = [connect(keeperPort, keeper).on("error", ignore), []];
    onLines(socket.on("close", () => clients.forEach((it) => it.destroy())), (line) => parsed(line).forEach(() => clients.shift().end(line)));
    link = { socket, clients };
  }
  const { socket, clients } = link;
  clients.push(client);
  socket.write(`${text}\n`);
  if (mode !== "deaf") setTimeout(() => clients.includes(client) && socket.destroy(), 1_000);
}

if (host === keeper) await keep();
createServer({ allowHalfOpen: true }, (client) => {
  let text = "";
  client.on("error", ignore).setEncoding("utf8").on("data", (bytes) => (text += bytes));
  client.on("end", () => (host !== keeper && text.endsWith("]") ? pass(text, client) : client.destroy()));
}).listen(port, host);
