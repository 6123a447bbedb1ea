/*
 * The node of flawed-store.ts as a process: `node server.mjs HOST PORT DIRECTORY FLAW…`.
 */
import { appendFileSync, existsSync, fsyncSync, mkdirSync, openSync, readFileSync } from "node:fs";
import { createServer } from "node:http";
import { join } from "node:path";
import { json } from "node:stream/consumers";
import { type Call, type Entry, type Flaw, type Log, startNode } from "./flawed-store.ts";

const [host, port, directory = "", ...words] = process.argv.slice(2);
const flaws = words as Flaw[];
/** No fault of a drill reaches this folder. A simulated node has its own /tmp, and can write nowhere else. */
const elsewhere = directory === "/data" ? "/tmp/elsewhere" : join(import.meta.dirname, "elsewhere", directory);
const isRestart = existsSync(elsewhere);
mkdirSync(elsewhere, { recursive: true });

function openLog(folder: string): Log {
  const path = join(folder, "log");
  const file = openSync(path, "a");
  fsyncSync(openSync(folder, "r"));
  // A power loss can leave a part of the last record.
  const entries = [...readFileSync(path, "utf8").matchAll(/<([^<>\0]+)>/g)].flatMap(([, record = ""]): Entry[] =>
    JSON.parse(record),
  );
  // A power loss often keeps the last page of a file, so a log of a single page would lose nothing.
  const recordBytesMin = flaws.includes("neverSyncs") ? 4_096 : 0;
  const append: Log["append"] = (record) => appendFileSync(file, `<${JSON.stringify(record)}>`.padEnd(recordBytesMin));
  return { entries, append, sync: () => fsyncSync(file) };
}

const answer = startNode(flaws, openLog(flaws.includes("logIsElsewhere") ? elsewhere : directory), isRestart);
createServer((request, response) => {
  json(request)
    .then((call) => response.end(JSON.stringify(answer(call as Call))))
    .catch(({ message }: Error) => response.writeHead(500).end(JSON.stringify(message)));
}).listen(Number(port), host);
