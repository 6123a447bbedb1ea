import { type AddressInfo, connect, createServer, type Server, type Socket } from "node:net";
import { afterEach, describe, expect, test } from "vitest";
import { connectionOwner, hasSocketTable } from "../../../chaos/cluster/link/connection-owner.ts";
import { type LinkFaults, linkName, noLinkFaults } from "../../../chaos/cluster/link/links.ts";
import { LinkProxy } from "../../../chaos/cluster/link/proxy.ts";
import { seededRandom } from "../../../chaos/member/random.ts";
import { waitUntil } from "../../kit/wait-until.ts";

const closers: (() => unknown)[] = [];
afterEach(async () => {
  for (const close of closers.splice(0).reverse()) await close();
});

/** Member b: echoes what it receives, and can also send first. */
async function startEcho(): Promise<{
  readonly port: number;
  readonly received: string[];
  openCount(): number;
  say(text: string): void;
}> {
  const received: string[] = [];
  const sockets = new Set<Socket>();
  const server: Server = createServer((socket) => {
    sockets.add(socket);
    socket.on("error", () => undefined);
    socket.on("data", (bytes) => {
      received.push(bytes.toString());
      socket.write(`echo ${bytes}`);
    });
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  closers.push(() => {
    for (const socket of sockets) socket.destroy();
    server.close();
  });
  return {
    port: (server.address() as AddressInfo).port,
    received,
    openCount: () => [...sockets].filter(({ destroyed }) => !destroyed).length,
    say: (text) => {
      for (const socket of sockets) if (!socket.destroyed) socket.write(text);
    },
  };
}

interface Dialler {
  readonly socket: Socket;
  readonly received: string[];
  readonly closed: Promise<void>;
}
async function dial(port: number): Promise<Dialler> {
  const socket = connect(port, "127.0.0.1");
  closers.push(() => socket.destroy());
  const received: string[] = [];
  socket.on("data", (bytes) => received.push(bytes.toString()));
  socket.on("error", () => undefined);
  const closed = new Promise<void>((resolve) => socket.once("close", () => resolve()));
  await new Promise<void>((resolve) => socket.once("connect", () => resolve()));
  return { socket, received, closed };
}

const cut = (from: string, to: string): LinkFaults => ({
  ...noLinkFaults(),
  states: new Map([[linkName(from, to), "cut"]]),
});

const startProxy = (links: LinkProxy, port: number): Promise<number> =>
  links.addMember("b", { at: "127.0.0.1", to: { host: "127.0.0.1", port } });

/**
 * Returns when the proxy and both ends have read all that was written. On loopback, bytes are readable as soon as their
 * write returns, and all three run in this process. So a few turns of the event loop are enough on any machine.
 */
async function passedOn(): Promise<void> {
  for (let turn = 0; turn < 20; turn++) await new Promise((resolve) => setImmediate(resolve));
}

async function write(socket: Socket, text: string): Promise<void> {
  await new Promise<void>((resolve) => socket.write(text, () => resolve()));
  await passedOn();
}

async function network(): Promise<{
  readonly links: LinkProxy;
  readonly echo: Awaited<ReturnType<typeof startEcho>>;
  readonly port: number;
}> {
  const echo = await startEcho();
  // This test's process has the role of member a.
  const links = new LinkProxy({
    senderOf: (dialled) => connectionOwner(dialled, [{ name: "a", process: { pid: process.pid } }]),
    random: seededRandom("proxy-test"),
  });
  closers.push(() => links.close());
  return { links, echo, port: await startProxy(links, echo.port) };
}

// On other systems no sender can be identified, and drills do not cut links.
describe.skipIf(!hasSocketTable())("a proxy in front of a member", () => {
  test("forwards bytes in both directions while nothing is cut", async () => {
    const { links, echo, port } = await network();
    const a = await dial(port);
    a.socket.write("one");
    await waitUntil(() => a.received.join("") === "echo one", "the echo");
    // Its sender is known, so the connection stays open.
    links.closeUnknown();
    a.socket.write("two");
    await waitUntil(() => a.received.join("") === "echo oneecho two", "the second echo");
    expect(echo.received).toEqual(["one", "two"]);
  });

  test.each([false, true])("breaks a connection within a reply, in order: %s", async (isOrderly) => {
    const { links, echo, port } = await network();
    const a = await dial(port);
    links.breaks.arm({ at: { point: "reply", percent: 50, isOrderly }, fits: () => true, onBreak: () => undefined });
    a.socket.write("three");
    await a.closed;
    await waitUntil(() => echo.openCount() === 0, "the end of the other half");
    expect([echo.received, a.received]).toEqual([["three"], ["echo "]]);
    if (isOrderly) expect(a.socket.errored).toBeNull();
  });

  test("a one-way cut loses bytes in one direction only", async () => {
    const { links, echo, port } = await network();
    const a = await dial(port);
    a.socket.write("before");
    await waitUntil(() => a.received.length === 1, "the first echo");
    links.apply(cut("a", "b"));
    await write(a.socket, "lost");
    echo.say("still heard");
    await waitUntil(() => a.received.includes("still heard"), "the other way");
    await passedOn();
    expect(echo.received).toEqual(["before"]);
    expect(links.stoppedChunks).toBe(1);
  });

  test("a cut of the reply direction forwards requests and loses the replies", async () => {
    const { links, echo, port } = await network();
    const a = await dial(port);
    links.apply(cut("b", "a"));
    a.socket.write("request");
    await waitUntil(() => echo.received.includes("request"), "the request");
    await passedOn();
    expect(a.received).toEqual([]);
  });

  test("a silent connection forwards neither bytes nor its end, also after healing, and a new one works", async () => {
    const { links, echo, port } = await network();
    const [a, closing] = [await dial(port), await dial(port)];
    closing.socket.write("before");
    await waitUntil(() => closing.received.length === 1, "the first echo");
    expect([links.silence("c"), links.silence("b"), links.silence("b")]).toEqual([0, 2, 0]);
    await write(a.socket, "lost");
    closing.socket.destroy();
    links.apply(noLinkFaults());
    const later = await dial(port);
    later.socket.write("fine");
    await waitUntil(() => later.received.join("") === "echo fine", "the new connection");
    expect([echo.received, echo.openCount(), a.socket.destroyed]).toEqual([["before", "fine"], 3, false]);
  });

  test("healing resets connections that lost bytes, and no others", async () => {
    const { links, echo, port } = await network();
    const a = await dial(port);
    const untouched = await dial(port);
    links.apply(cut("a", "b"));
    await write(a.socket, "lost");
    links.apply(noLinkFaults());
    await a.closed;
    untouched.socket.write("fine");
    await waitUntil(() => untouched.received.join("") === "echo fine", "the untouched connection");
    const again = await dial(port);
    again.socket.write("again");
    await waitUntil(() => again.received.join("") === "echo again", "a new connection");
    expect(echo.received).not.toContain("lost");
  });

  test("clogged links hold data back in both directions, and healing delivers all of it", async () => {
    const { links, echo, port } = await network();
    const { socket, received } = await dial(port);
    socket.write("before ");
    await waitUntil(() => received.join("").includes("echo before"), "an answer");
    links.apply({ ...noLinkFaults(), clogged: new Set(["b"]) });
    socket.write("held ");
    echo.say("said ");
    await passedOn();
    expect(echo.received.join("")).toBe("before ");
    expect(received.join("")).toBe("echo before ");
    links.apply(noLinkFaults());
    await waitUntil(() => received.join("").includes("echo held"), "the answer to what was held back");
    expect(received.join("")).toBe("echo before said echo held ");
    expect(socket.destroyed).toBe(false);
  });

  test("delayed bytes keep their order", async () => {
    const { links, echo, port } = await network();
    links.apply({ ...noLinkFaults(), parameters: { minDelayMs: 1, maxDelayMs: 40, lossPpm: 0 } });
    const a = await dial(port);
    a.socket.setNoDelay(true);
    for (let number = 0; number < 30; number++) {
      await write(a.socket, `${number},`);
    }
    await waitUntil(() => echo.received.join("").split(",").length === 31, "all pieces");
    expect(echo.received.join("")).toBe(`${Array.from({ length: 30 }, (_, number) => number).join(",")},`);
  });

  test("a loss of 100 % resets the connection and forwards no byte", async () => {
    const { links, echo, port } = await network();
    links.apply({ ...noLinkFaults(), parameters: { minDelayMs: 0, maxDelayMs: 0, lossPpm: 1_000_000 } });
    const a = await dial(port);
    a.socket.write("gone");
    await a.closed;
    expect(echo.received).toEqual([]);
  });

  test("cuts do not affect connections from other processes, but they can be closed", async () => {
    const echo = await startEcho();
    const links = new LinkProxy({ senderOf: () => undefined, random: seededRandom("proxy-test") });
    closers.push(() => links.close());
    const port = await startProxy(links, echo.port);
    links.apply(cut("a", "b"));
    const outsider = await dial(port);
    outsider.socket.write("hello");
    await waitUntil(() => outsider.received.join("") === "echo hello", "the echo");
    links.closeUnknown();
    await outsider.closed;
  });

  test("a closed connection has no known sender", () => {
    const gone = { localAddress: "127.0.0.1", localPort: 1, remoteAddress: "127.0.0.1", remotePort: 2 };
    expect(connectionOwner(gone, [{ name: "a", process: { pid: process.pid } }])).toBeUndefined();
  });
});
