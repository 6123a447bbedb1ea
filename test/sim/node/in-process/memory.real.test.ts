/*
 * A module that is first loaded during a run can save one of its timers, and so keep that run in memory. That run must
 * not keep the later ones.
 */

import { join } from "node:path";
import { expect, test } from "vitest";
import { temporaryFolder } from "../../../kit/temporary-folder.ts";
import { nodePrograms, runLone } from "./lone.ts";

/** The first run closes its connections. A later run gets one of their parsers, for a connection that stays open. */
const source = `
  import http from "node:http";
  import net from "node:net";
  const sockets = [];
  const server = http.createServer((_, response) => response.end()).on("connection", (it) => sockets.push(it));
  const connect = () => net.connect(7000).resume();
  const many = process.argv[1].endsWith("first.mjs") ? 8 : 0;
  server.listen(7000);
  for (let count = 0; count < many; count++) connect().end("GET / HTTP/1.0\\r\\n\\r\\n");
  if (many === 0) connect().write("GET / HTTP/1.1\\r\\n");
  setInterval(() => sockets, 1_000);`;

test.each(nodePrograms)("%s: a run that stays in memory keeps no later run through a parser of HTTP", async (node) => {
  const folder = temporaryFolder({ "first.mjs": source, "later.mjs": source });
  const file = join(folder, "later.mjs");
  // The hook of the last run stays until the next one begins.
  const tasks = [{ file: join(folder, "first.mjs"), isKept: true }, { file, isKept: false }, { file }];
  expect((await runLone(node, tasks))[1]).toEqual({ lines: [], digest: expect.any(String), isFreed: true });
});
