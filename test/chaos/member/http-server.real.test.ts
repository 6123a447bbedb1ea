/*
 * Time limits of the HTTP/1.1 servers for requests that never end, and TCP keep-alive of accepted connections.
 */
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { connect, type Socket } from "node:net";
import { text as textOf } from "node:stream/consumers";
import { afterEach, expect, test } from "vitest";
import { createHttpServer, httpLimits } from "../../../chaos/member/http/http-server.ts";
import { Port } from "../../../chaos/member/ports/port.ts";
import { waitUntil } from "../../kit/wait-until.ts";

const ports: Port[] = [];
afterEach(() => {
  for (const port of ports.splice(0)) port.destroy();
});

/** Serves any request; below /stream the response follows each piece of the body. */
async function listen(limits: Partial<typeof httpLimits>): Promise<number> {
  const http = createHttpServer(
    (request, response) => {
      if (request.url === "/early") response.end("early");
      else if (request.url !== "/stream") request.resume().on("end", () => response.end("complete"));
      else request.on("data", (piece: Buffer) => response.write(piece));
    },
    { isEndless: ({ url }) => url === "/stream", limits: { ...httpLimits, ...limits } },
  );
  const port = new Port({ protocols: [], http });
  ports.push(port);
  return port.listen({ url: "http://127.0.0.1:0", host: "127.0.0.1", port: 0, secure: false });
}

/** Sends text and returns everything that arrives until the server closes the connection. */
async function until(port: number, text: string, more: (socket: Socket) => void = () => {}): Promise<string> {
  const socket = connect({ port, host: "127.0.0.1" });
  socket.on("error", () => {});
  let received = "";
  socket.on("data", (piece: Buffer) => {
    received += piece.toString();
  });
  socket.write(text);
  more(socket);
  await new Promise((resolve) => socket.once("close", resolve));
  return received;
}

test.each([
  ["headers", "GET / HTTP/1.1\r\nhost: a\r\n"],
  ["a body", "POST / HTTP/1.1\r\nhost: a\r\ncontent-length: 9\r\n\r\nhalf"],
  ["a chunked body", "POST / HTTP/1.1\r\nhost: a\r\ntransfer-encoding: chunked\r\n\r\n4\r\nhalf\r\n"],
])("a request with %s that never ends gets status 408 and its connection is closed", async (_what, text) => {
  expect(await until(await listen({ headersMs: 50, bodyMs: 50 }), text)).toMatch(/^HTTP\/1.1 408 /);
});

test("a connection whose request was answered before its end is closed too, even if bytes still trickle in", async () => {
  const port = await listen({ bodyMs: 200 });
  const text = "POST /early HTTP/1.1\r\nhost: a\r\ncontent-length: 9999\r\n\r\n";
  const received = await until(port, text, (socket) => {
    const timer = setInterval(() => socket.write("x"), 20);
    socket.once("close", () => clearInterval(timer));
  });
  expect(received).toMatch(/^HTTP\/1.1 200 /);
});

test("the body of a stream may take any time", async () => {
  const port = await listen({ bodyMs: 20 });
  const text = "POST /stream HTTP/1.1\r\nhost: a\r\ntransfer-encoding: chunked\r\n\r\n3\r\none\r\n";
  const received = await until(port, text, async (socket) => {
    await once(socket, "data");
    // A later request reaches the limit first.
    await until(port, "POST / HTTP/1.1\r\nhost: a\r\ncontent-length: 9\r\n\r\nhalf");
    socket.on("data", (piece) => piece.includes("two") && socket.end()).write("3\r\ntwo\r\n");
  });
  expect(received).toMatch(/^HTTP\/1.1 200 .*one.*two/s);
  // Node has a limit for whole requests too.
  expect(createHttpServer(() => undefined).requestTimeout).toBe(0);
});

test("requests to change the protocol are answered in order on one connection, however many there are", async () => {
  const warnings: Error[] = [];
  const warned = (warning: Error): void => void warnings.push(warning);
  process.on("warning", warned);
  const http = createHttpServer((request, response) => void setTimeout(() => response.end(request.url), 5), {
    takeOver: () => false,
  });
  const port = new Port({ protocols: [], http });
  ports.push(port);
  const number = await port.listen({ url: "http://127.0.0.1:0", host: "127.0.0.1", port: 0, secure: false });
  const names = Array.from({ length: 30 }, (_none, position) => `/path${position}`);
  const requests = names.map(
    (name, position) =>
      `GET ${name} HTTP/1.1\r\nhost: a\r\n${position % 3 === 0 ? "" : "connection: upgrade\r\nupgrade: h2c\r\n"}\r\n`,
  );
  const last = "GET /path30 HTTP/1.1\r\nhost: a\r\nconnection: close, upgrade\r\nupgrade: h2c\r\n\r\n";
  const received = await until(number, `${requests.join("")}${last}`);
  expect(received.match(/\/path\d+/g)).toEqual([...names, "/path30"]);
  process.removeListener("warning", warned);
  expect(warnings).toEqual([]);
});

test.each([
  ["with its headers", "content-length: 4\r\n\r\nbody", ""],
  ["later", "content-length: 4\r\nexpect: 100-continue\r\n\r\n", "body"],
  ["in chunks", "transfer-encoding: chunked\r\nexpect: 100-continue\r\n\r\n2\r\nbo\r\n", "2\r\ndy\r\n0\r\n\r\n"],
])(
  "a request to change the protocol is served if its body arrives %s, and so is the next",
  async (_how, first, rest) => {
    const http = createHttpServer(async (request, response) => response.end(`<${await textOf(request)}>`), {
      takeOver: (_request, socket) => socket.destroy().destroyed,
    });
    const port = new Port({ protocols: [], http });
    ports.push(port);
    const number = await port.listen({ url: "http://127.0.0.1:0", host: "127.0.0.1", port: 0, secure: false });
    const head = "POST / HTTP/1.1\r\nhost: a\r\nupgrade: h2c\r\nconnection: upgrade";
    const received = await until(number, `${head}\r\n${first}`, (socket) => {
      socket.on("data", (piece) => {
        if (piece.includes("100 Continue")) socket.write(rest);
        if (piece.includes("<body>")) socket.write(`${head}, close\r\ncontent-length: 4\r\n\r\nnext`);
      });
    });
    expect(received.match(/<\w*>/g)).toEqual(["<body>", "<next>"]);
  },
);

test("an idle connection outlasts those of proxies, which keep them for up to 10 minutes", async () => {
  const port = await listen({});
  const answer = await fetch(`http://127.0.0.1:${port}/`);
  expect(answer.headers.get("keep-alive")).toBe("timeout=900");
  await answer.text();
});

test("a flood of connections to the peer port closes its oldest ones, but none of members", async () => {
  const accepted: Socket[] = [];
  const members = { preface: Buffer.from("member"), accept: (socket: Socket) => void accepted.push(socket.resume()) };
  const port = new Port({
    protocols: [members],
    http: createHttpServer(() => {}),
    nonMemberLimit: { max: 3, members },
  });
  ports.push(port);
  const number = await port.listen({ url: "http://127.0.0.1:0", host: "127.0.0.1", port: 0, secure: false });
  const open = async (text: string): Promise<Socket> => {
    const socket = connect({ port: number, host: "127.0.0.1" }).resume();
    socket.on("error", () => {});
    await new Promise((resolve) => socket.once("connect", resolve));
    socket.write(text);
    return socket;
  };
  const member = await open("member");
  while (accepted.length === 0) await new Promise((resolve) => setTimeout(resolve, 5));
  const others: Socket[] = [];
  for (let count = 0; count < 5; count++) others.push(await open("GET / HTTP/1.1\r\n"));
  while (others.filter((socket) => socket.closed).length < 2) await new Promise((resolve) => setTimeout(resolve, 5));
  expect([member, ...others].map((socket) => socket.closed)).toEqual([false, true, true, false, false, false]);
});

test.runIf(process.platform === "linux")("the system probes accepted connections that are idle", async () => {
  const port = await listen({});
  const socket = connect({ port, host: "127.0.0.1" });
  await new Promise((resolve) => socket.once("connect", resolve));
  // Columns of /proc/net/tcp: local address, and the kind of the running timer. 02 is the one of keep-alive.
  const local = `0100007F:${port.toString(16).toUpperCase().padStart(4, "0")}`;
  const timers = (): (string | undefined)[] =>
    readFileSync("/proc/net/tcp", "utf8")
      .split("\n")
      .map((line) => line.trim().split(/\s+/))
      .filter((columns) => columns[1] === local && columns[3] === "01")
      .map((columns) => columns[5]?.slice(0, 2));
  // The table changes while it is read, so a line can be repeated or missing.
  let seen = new Set<string | undefined>();
  await waitUntil(
    () => {
      seen = new Set(timers());
      return seen.has("02");
    },
    () => `the timers are ${[...seen].join(", ")}`,
  );
  expect([...seen]).toEqual(["02"]);
  socket.destroy();
});
