/*
 * The sockets of a node: JSON in UDP datagrams between the nodes, and lines of JSON over TCP for the clients.
 */

import { createSocket } from "node:dgram";
import { createServer } from "node:net";
import type { Command, Reply } from "./machine.ts";

/** The argument of a node. Its id is its position in `hosts`, from 1. */
export interface Options {
  readonly id: number;
  readonly directory: string;
  readonly hosts: readonly { readonly host: string; readonly ports: Record<"client" | "peer", number> }[];
}

export interface Handlers<Message> {
  receive(message: Message): void;
  isLeader(): boolean;
  /** Called only at a leader. */
  submit(command: Command, reply: Reply): void;
}

/** Returns the function that sends to a peer. */
export function listen<Message>(options: Options, node: Handlers<Message>): (to: number, message: Message) => void {
  const addressOf = (id: number): Options["hosts"][number] => {
    const address = options.hosts[id - 1];
    if (address === undefined) throw new Error(`no node has the id ${id}`);
    return address;
  };
  const own = addressOf(options.id);
  createServer((socket) => {
    const reply: Reply = (answer) => void socket.write(`${JSON.stringify(answer)}\n`);
    let text = "";
    socket.on("error", () => socket.destroy());
    socket.setEncoding("utf8").on("data", (bytes) => {
      text += bytes;
      if (!text.endsWith("\n")) return;
      const command = JSON.parse(text);
      text = "";
      if (command.op === "role") reply({ out: node.isLeader() ? "leader" : "other" });
      else if (node.isLeader()) node.submit(command, reply);
      else reply({ error: "not the leader" });
    });
  }).listen(own.ports.client, own.host);
  const peers = createSocket("udp4").bind(own.ports.peer, own.host);
  peers.on("message", (bytes) => node.receive(JSON.parse(bytes.toString())));
  // Without a callback, Node drops a datagram that it cannot send. Raft repeats what is lost.
  return (to, message) => peers.send(JSON.stringify(message), addressOf(to).ports.peer, addressOf(to).host);
}
