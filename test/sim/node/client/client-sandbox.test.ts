/*
 * A store's client in virtual time, against servers of Node on the simulated network.
 */

import { once } from "node:events";
import { appendFile, createReadStream, readFileSync, stat } from "node:fs";
import { access, opendir, readFile, writeFile } from "node:fs/promises";
import { createServer as createHttpServer, get, type RequestListener } from "node:http";
import { connect as connectHttp2, createServer as createHttp2Server, type ServerHttp2Stream } from "node:http2";
import { connect } from "node:net";
import { join } from "node:path";
import { Duplex } from "node:stream";
import { text } from "node:stream/consumers";
import { connect as connectTls } from "node:tls";
import { promisify } from "node:util";
import { gzipSync } from "node:zlib";
import { expect, test } from "vitest";
import { WebSocketServer } from "ws";
import { byteSocketOf } from "../../../../sim/machine/net/byte-socket.ts";
import { Network } from "../../../../sim/machine/net/network.ts";
import { SimRandom } from "../../../../sim/machine/random.ts";
import { Timeline } from "../../../../sim/machine/timeline.ts";
import { ClientSandbox } from "../../../../sim/node/client/client-sandbox.ts";
import { temporaryFolder } from "../../../kit/temporary-folder.ts";

const [serverIp, host, port] = [0x0a00_0001, "10.0.0.1", 8_080];
const origin = `http://${host}:${port}`;

/** Runs the client until it returns. Each packet takes 10 ms. */
async function simulated<Result>(
  server: { emit(event: string, stream: Duplex): unknown },
  client: () => Promise<Result>,
) {
  const timeline = new Timeline();
  const settings = { minDelayNs: 1e7, maxDelayNs: 1e7, lossPpm: 0, bytesPerSecond: 0 };
  const network = new Network({ timeline, random: new SimRandom(1), settings });
  const noted: unknown[] = [];
  const note = (what: unknown): void => void noted.push(what);
  const sandbox = new ClientSandbox({ seed: 1 }, { onUncaught: note, onUnsupported: note, onLine: note });
  const streams: Duplex[] = [];
  const listener = network.listen(serverIp, { ip: serverIp, port });
  if (typeof listener === "number") throw new Error("the port is in use");
  listener.onReady = () => {
    for (const socket of listener.backlog.splice(0)) {
      const write = (chunk: Buffer, _encoding: string, done: () => void): void => {
        sandbox.wake();
        bytes.write(chunk);
        done();
      };
      const stream = new Duplex({ read: () => undefined, write });
      const data = (piece: Uint8Array): void => {
        sandbox.wake();
        stream.push(piece);
      };
      const bytes = byteSocketOf(socket, { data, closed: () => undefined });
      streams.push(stream);
      sandbox.wake();
      server.emit("connection", stream);
    }
  };
  sandbox.connect({ network, ip: 0x0a00_0101, hosts: new Map([[host, serverIp]]) });
  let outcome: { readonly value?: Result; readonly error?: unknown } | undefined;
  const end = (ended: typeof outcome): void => {
    outcome = ended;
  };
  client().then(
    (value) => end({ value }),
    (error: unknown) => end({ error }),
  );
  const advance = (step: () => boolean): void => {
    while (step());
  };
  await sandbox.run(timeline, () => outcome !== undefined, advance);
  const { nowMs, digest } = timeline;
  for (const stream of streams) stream.destroy();
  await sandbox.close();
  return { ...outcome, nowMs, digest, noted };
}

const httpServer = (handle: RequestListener) =>
  createHttpServer({ keepAliveTimeout: 0 }, (request, response) => {
    response.sendDate = false;
    handle(request, response);
  });

test("a client cannot run a real program, not even synchronously", async () => {
  const { error, noted } = await simulated(
    httpServer(() => undefined),
    async () => process.getBuiltinModule("node:child_process").execSync("true"),
  );
  expect([String(error), noted]).toEqual([expect.stringContaining("no real process"), ["starts a real process"]]);
});

test("a connection without a port throws a TypeError, as in Node", async () => {
  const withoutPort = async () => Reflect.apply(connect, undefined, [{ host, port: undefined }]);
  await expect(withoutPort()).rejects.toThrow(TypeError);
  const { error } = await simulated(
    httpServer(() => undefined),
    withoutPort,
  );
  expect(String(error)).toMatch(/^TypeError: the port of a connection is undefined/);
});

test("the options of a connection may inherit their port", async () => {
  const { value } = await simulated(
    httpServer(() => undefined),
    () => once(connect(Object.create({ host, port })), "connect").then(() => "connected"),
  );
  expect(value).toBe("connected");
});

test("an error in a tick is reported once, and the client goes on", async () => {
  const error = new Error("in a tick");
  const { value, noted } = await simulated(
    httpServer(() => undefined),
    async () => {
      await once(AbortSignal.timeout(5), "abort");
      process.nextTick(() => {
        throw error;
      });
      return once(AbortSignal.timeout(5), "abort").then(() => "later");
    },
  );
  expect([value, noted]).toEqual(["later", [error]]);
});

test("fetch follows a redirect with its body", async () => {
  const server = httpServer(async (request, response) => {
    const body = await text(request);
    if (request.url === "/old") response.writeHead(307, { location: "/new" }).end();
    else response.writeHead(201, { "x-method": request.method }).end(body);
  });
  const { value } = await simulated(server, async () => {
    const response = await fetch(`${origin}/old`, { method: "PUT", body: "hello" });
    return [response.status, response.url, response.headers.get("x-method"), await response.text()];
  });
  expect(value).toEqual([201, `${origin}/new`, "PUT", "hello"]);
});

test("fetch unpacks an answer, gives a DELETE its body, and sends the same bytes at the same times in each run", async () => {
  const run = () =>
    simulated(
      httpServer(async (request, response) => {
        const body = gzipSync(await text(request));
        response.writeHead(200, { "content-encoding": "gzip" }).end(body);
      }),
      async () => {
        const ask = async (body: string) => (await fetch(origin, { method: "DELETE", body })).text();
        return [await ask("one"), ...(await Promise.all([ask("two"), ask("three")]))];
      },
    );
  const [first, second] = [await run(), await run()];
  expect(first).toMatchObject({ value: ["one", "two", "three"], noted: [] });
  expect(second).toEqual(first);
});

test("fetch sends the same headers on each release of Node, in its first call and in later ones", async () => {
  const server = httpServer((request, response) => response.end(Object.keys(request.headers).join(" ")));
  const ask = async () => (await fetch(origin)).text();
  const { value } = await simulated(server, async () => [await ask(), await ask()]);
  const names = "host connection accept accept-language sec-fetch-mode user-agent accept-encoding";
  expect(value).toEqual([names, names]);
});

test("the frames of the global WebSocket have no random mask", async () => {
  const server = httpServer(() => undefined);
  const sockets = new WebSocketServer({ server });
  const frames: Buffer[] = [];
  sockets.on("connection", (socket, { socket: stream }) => {
    stream.prependListener("data", (bytes: Buffer) => frames.push(Buffer.from(bytes)));
    socket.on("message", (bytes) => socket.send(String(bytes)));
  });
  const { value } = await simulated(server, async () => {
    const socket = new WebSocket(origin.replace("http", "ws"));
    await once(socket, "open");
    socket.send("hi");
    return (await once(socket, "message"))[0].data;
  });
  expect([value, Buffer.concat(frames).toString("hex")]).toEqual(["hi", "8182000000006869"]);
});

test("http.get works with the default agent, and the error of its handler is only reported", async () => {
  const error = new Error("in a handler");
  const { value, noted } = await simulated(
    httpServer((_request, response) => response.end("body")),
    async () => {
      connect(port, host, () => {
        throw error;
      });
      const [response] = await once(get(origin), "response");
      return text(response);
    },
  );
  expect([value, noted]).toEqual(["body", [error]]);
});

test("the end of a stream follows all its bytes, also before the connection and beyond the window", async () => {
  const received: Buffer[] = [];
  const server = { emit: (_event: string, stream: Duplex) => stream.on("data", (piece) => received.push(piece)) };
  await simulated(server, () => once(connect(port, host).end(Buffer.alloc(3e6)).resume(), "close"));
  expect(Buffer.concat(received)).toHaveLength(3e6);
});

test("fetch fails as in Node at a closed port, and at the time limit of its signal", async () => {
  const silent = httpServer(() => undefined);
  const refused = await simulated(silent, () => fetch(`http://${host}:81`));
  expect(refused.error).toMatchObject({ name: "TypeError", message: "fetch failed", cause: { code: "ECONNREFUSED" } });
  const late = await simulated(silent, () => fetch(origin, { signal: AbortSignal.timeout(5_000) }));
  expect(late).toMatchObject({ error: { name: "TimeoutError" }, nowMs: 5_000 });
});

test("the idle time of a socket passes in virtual time", async () => {
  const silent = httpServer(() => undefined);
  const { nowMs } = await simulated(silent, () =>
    once(
      get(origin, { timeout: 3_000 }).on("error", () => undefined),
      "timeout",
    ),
  );
  expect(nowMs).toBe(3_000);
});

test("HTTP/2 sends the same bytes at the same times in each run", async () => {
  const run = () =>
    simulated(
      createHttp2Server().on("stream", (stream: ServerHttp2Stream) => {
        stream.respond({ ":status": 200, date: "never" });
        stream.pipe(stream);
      }),
      async () => {
        const session = connectHttp2(origin);
        const ask = (body: string) => text(session.request({ ":method": "POST" }).end(body));
        const answers = [await ask("one"), ...(await Promise.all([ask("two"), ask("three")]))];
        session.destroy();
        return answers;
      },
    );
  const [first, second] = [await run(), await run()];
  expect(first).toMatchObject({ value: ["one", "two", "three"], nowMs: 60, noted: [] });
  expect(second).toEqual(first);
});

test("no connection leaves the simulated network, and TLS is named as unsupported", async () => {
  const server = httpServer(() => undefined);
  const errorOf = async (to: string) => (await simulated(server, () => once(connect(port, to), "connect"))).error;
  expect([await errorOf("127.0.0.1"), await errorOf("db.invalid")]).toMatchObject([
    { code: "ECONNREFUSED" },
    { code: "ENOTFOUND" },
  ]);
  const { noted } = await simulated(server, () => once(connectTls(port, host), "secureConnect"));
  expect(noted).toContain("uses TLS, whose random numbers no seed reaches");
});

test("asynchronous calls to real files end in their order, and take no virtual time", async () => {
  const { filename, dirname } = import.meta;
  const [content, statOf] = [readFileSync(filename, "utf8"), promisify(stat)];
  const { value, noted, nowMs } = await simulated({ emit: () => undefined }, async () => {
    const seen: unknown[] = [];
    await Promise.all([
      statOf(filename).then((status) => seen.push(status.isFile())),
      statOf(dirname).then((status) => seen.push(status.isFile())),
      access(`${filename}.missing`).catch(({ code }) => seen.push(code)),
    ]);
    const texts = [await readFile(filename, "utf8"), (await createReadStream(filename, "utf8").toArray()).join("")];
    return [...seen, ...texts];
  });
  expect([value, noted, nowMs]).toEqual([[true, false, "ENOENT", content, content], [], 0]);
});

test("a write of a whole file takes no virtual time, with a promise and with a callback", async () => {
  const path = join(temporaryFolder(), "file");
  const { value, noted, nowMs } = await simulated({ emit: () => undefined }, async () => {
    await writeFile(path, "a");
    await promisify(appendFile)(path, "b");
    return readFile(path, "utf8");
  });
  expect([value, noted, nowMs]).toEqual(["ab", [], 0]);
});

test("opendir is reported, because it ends in real time", async () => {
  const { noted } = await simulated({ emit: () => undefined }, async () => (await opendir("/")).closeSync());
  expect(String(noted)).toContain("it uses a real file");
});
