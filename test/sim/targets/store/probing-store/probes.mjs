/*
 * Uses of sockets and of HTTP whose results must be equal under Node and in the simulator.
 */
import { once } from "node:events";
import { get } from "node:http";
import { connect, Socket } from "node:net";
import { text } from "node:stream/consumers";

export function probesOf({ host, ports }) {
  const [base, port] = [`http://${host}:${ports.http}`, ports.tcp];
  const fetched = async (path, init) => (await fetch(base + path, init)).text();
  const connected = async (options) => {
    const socket = connect({ port, host, ...options });
    await once(socket, "connect");
    return socket;
  };
  const eventsOf = (socket, seen = []) =>
    new Promise((resolve) => {
      for (const name of ["connect", "ready", "end", "error"]) socket.on(name, () => seen.push(name));
      socket.resume().on("close", (hadError) => resolve([...seen, `close ${hadError}`]));
    });
  return {
    "end before the connection": () => Promise.all(Array.from({ length: 20 }, () => text(connect(port, host).end("ping")))),
    "end with 3 MB": async () => text((await connected()).end(Buffer.alloc(3e6))),
    "the states of a socket": async () => {
      const socket = connect(port, host);
      const stateOf = () => [socket.pending, socket.readyState, socket.bytesRead, socket.bytesWritten].join(" ");
      const before = stateOf();
      await once(socket, "connect");
      const during = [stateOf(), socket.address().family, socket.remotePort === port];
      await once(socket.end("ping").resume(), "close");
      return [before, during, stateOf()];
    },
    "the events of a socket": () => eventsOf(connect(port, host).end("ping")),
    "the events of a refused socket": () => eventsOf(connect(ports.closed, host)),
    "the error of a refused socket": async () => {
      const [error] = await once(connect(ports.closed, host), "error");
      return [error.code, error.errno, error.syscall, error.address === host, error.port === ports.closed];
    },
    "a write to a refused socket": () =>
      new Promise((resolve) => {
        const socket = connect(ports.closed, host).on("error", () => undefined);
        socket.write("ping", (error) => resolve(error instanceof Error));
      }),
    "a second connection of one socket": async () => {
      const [socket, answers] = [new Socket(), []];
      socket.on("data", (answer) => answers.push(answer));
      for (const request of ["a", "bc"]) {
        await once(socket.connect(port, host), "connect");
        await once(socket.end(request), "close");
      }
      return answers;
    },
    "a reset": async () => eventsOf((await connected()).resetAndDestroy()),
    "an idle socket": async () => {
      const socket = await connected({ timeout: 50 });
      await once(socket, "timeout");
      return text(socket.end("late"));
    },
    "http.get with the default agent": async () => text((await once(get(`${base}/echo`), "response"))[0]),
    "a DELETE with a body": () => fetched("/echo", { method: "DELETE", body: "old" }),
    "a redirect": () => fetched("/moved", { method: "POST", body: "new" }),
    "a compressed answer": () => fetched("/gzip"),
    "a dropped connection": () => fetched("/drop"),
    "a refused fetch": () => fetch(`http://${host}:${ports.closed}`),
    "the first piece of a stream": async () => {
      const reader = (await fetch(`${base}/stream`)).body.getReader();
      const { value } = await reader.read();
      await reader.cancel();
      return Buffer.from(value);
    },
  };
}
