/*
 * The client of sockets.ts, and the fields of a store file that start and call such nodes.
 */

import { connect, type Socket } from "node:net";
import type { StoreNode } from "faultline";
import type { Answer, Command } from "./machine.ts";

interface Client {
  readonly socket: Socket;
  call(command: Command | { readonly op: "role" }): Promise<string | undefined>;
}

type Node = StoreNode<"client" | "peer">;

/** @param server the path of the node's module */
export const fieldsFor = (server: string) =>
  ({
    inProcess: true,
    ports: ["client", "peer"],
    promises: ["linearizable-writes", "linearizable-reads", "durable", "raft"],
    readsAt: "leader",
    failoverMs: 500,
    limits: { valueBytesMax: 32 },
    start: ({ id, directory }: Node, nodes: readonly Node[]) => [
      "node",
      server,
      JSON.stringify({ id, directory, hosts: nodes.map(({ host, ports }) => ({ host, ports })) }),
    ],
    connect: ({ host, ports }: Node) => open(host, ports.client),
    close: ({ socket }: Client) => void socket.destroy(),
    isLeader: async ({ call }: Client) => (await call({ op: "role" })) === "leader",
    read: ({ call }: Client, key: string) => call({ op: "get", key }),
    write: ({ call }: Client, key: string, value: string) => call({ op: "put", key, value }),
    isNotDone: ({ message }: Error) => message === "not the leader",
  }) as const;

function open(host: string, port: number): Promise<Client> {
  return new Promise((connected, refused) => {
    let pending = { resolve: (_: string | undefined): void => undefined, reject: refused };
    let text = "";
    const call: Client["call"] = (command) =>
      new Promise((resolve, reject) => {
        pending = { resolve, reject };
        if (socket.destroyed) reject(new Error("closed"));
        else socket.write(`${JSON.stringify(command)}\n`);
      });
    const socket = connect(port, host, () => connected({ socket, call }));
    socket.on("error", (error) => pending.reject(error));
    socket.on("close", () => pending.reject(new Error("closed")));
    socket.setEncoding("utf8").on("data", (bytes) => {
      text += bytes;
      if (!text.endsWith("\n")) return;
      const { out, error }: Answer = JSON.parse(text);
      text = "";
      if (error === undefined) pending.resolve(out);
      else pending.reject(new Error(error));
    });
  });
}
