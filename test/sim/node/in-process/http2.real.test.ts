/*
 * Sessions of HTTP/2 end with their process and their run. programs/http2.mjs and programs/grpc.mjs compare the
 * protocol with real Node.
 */

import { join } from "node:path";
import { describe, expect, test } from "vitest";
import { temporaryFolder } from "../../../kit/temporary-folder.ts";
import { nodePrograms, runLone } from "./lone.ts";

const withServer = (source: string): string => `
  import http2 from "node:http2";
  import net from "node:net";
  const server = http2.createServer().listen(7000);
  const session = http2.connect("http://localhost:7000");
  ${source}`;

/** It has an open stream, and a session whose peer reads nothing after its first frames. */
const unfinished = withServer(`
  import { AsyncLocalStorage } from "node:async_hooks";
  new AsyncLocalStorage().enterWith(session);
  let waits = false;
  const tell = () => waits && console.log("too late");
  server.on("stream", (stream) => stream.on("close", tell).write(Buffer.alloc(1e6), tell));
  session.request().on("close", tell);
  const widest = http2.getPackedSettings({ initialWindowSize: 2 ** 30 });
  const frames = Buffer.from([0, 0, 6, 4, 0, 0, 0, 0, 0, ...widest, 0, 0, 4, 8, 0, 0, 0, 0, 0, 64, 0, 0, 0]);
  net.createServer({ pauseOnConnect: true }, (socket) => socket.write(frames)).listen(7001);
  for (const isDestroyed of [false, true]) {
    const blocked = http2.connect("http://localhost:7001").on("close", tell);
    blocked.request({ ":method": "POST" }).write(Buffer.alloc(9e6), tell);
    setTimeout(() => { blocked.ping(tell); blocked.settings({}, tell); }, 100);
    if (isDestroyed) setTimeout(() => blocked.destroy(), 200);
  }
  setTimeout(() => console.log("waits", (waits = true)), 300);`);

describe.each(nodePrograms)("%s", (node) => {
  test("unfinished sessions make no callback after a kill, and keep no run in memory", async () => {
    const file = join(temporaryFolder({ "node.mjs": unfinished }), "node.mjs");
    // The hook of the last run stays until the next one begins.
    const [first, second] = await runLone(node, [
      { file, starts: 2, isKept: false },
      { file, starts: 2 },
    ]);
    expect(first).toEqual({ ...second, isFreed: true });
    expect(first?.lines).toEqual(["waits true", "waits true"]);
  });

  test("a rate limit in real time, a real file and TLS end the run", async () => {
    const sources = {
      "resets.mjs": withServer(`server.on("stream", (it) => it.respond());
        const reset = () => { const stream = session.request().on("response", () => stream.close(8)).on("close", reset); };
        reset();`),
      "file.mjs": withServer('server.on("stream", (it) => it.respondWithFD(0)); session.request();'),
      "tls.mjs": withServer('http2.connect("https://localhost:7000");'),
    };
    const folder = temporaryFolder(sources);
    const tasks = Object.keys(sources).map((name) => ({ file: join(folder, name) }));
    expect((await runLone(node, tasks)).map((it) => it.obstacle)).toEqual([
      expect.stringContaining("more than 1000 reset streams"),
      expect.stringContaining("uses respondWithFD"),
      expect.stringContaining("uses TLS"),
    ]);
  });
});
