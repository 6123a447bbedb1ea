// Each replica pushes its feed to each peer, as lines of JSON on an upgraded HTTP connection.
// The receiver sends its cursor first, and again after each batch. An empty batch is a heartbeat.
import { request } from "node:http";
import type { Duplex } from "node:stream";
import { StringDecoder } from "node:string_decoder";
import { setTimeout as sleep } from "node:timers/promises";
import type { Batch, Replica } from "./replica.ts";

const PROTOCOL = "satchel";
const BATCH_SIZE = 16;
const HEARTBEAT_MS = 500;
const SILENCE_MS = 2000;
const FIRST_RETRY_MS = 50;
const LAST_RETRY_MS = 1000;

/** Yields the messages of a connection, and closes it when it falls silent. */
async function* messages<T>(socket: Duplex): AsyncGenerator<T> {
  const silence = setTimeout(() => socket.destroy(new Error("the peer is silent")), SILENCE_MS);
  const decoder = new StringDecoder("utf8");
  let rest = "";
  try {
    for await (const chunk of socket) {
      silence.refresh();
      const lines = (rest + decoder.write(chunk)).split("\n");
      rest = lines.pop() ?? "";
      for (const line of lines) yield JSON.parse(line);
    }
  } finally {
    clearTimeout(silence);
    socket.destroy();
  }
}

function send(socket: Duplex, message: Batch | { cursor: number }): void {
  socket.write(`${JSON.stringify(message)}\n`);
}

/** Stores what the replica `peer` pushes, until the connection or the disk fails. */
export async function follow(replica: Replica, peer: string, socket: Duplex): Promise<void> {
  socket.write(`HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: ${PROTOCOL}\r\n\r\n`);
  send(socket, { cursor: replica.cursor(peer) });
  for await (const batch of messages<Batch>(socket)) {
    if (batch.changes.length > 0) await replica.receive(batch);
    send(socket, { cursor: replica.cursor(peer) });
  }
}

export class Pusher {
  private readonly replica: Replica;
  private readonly address: string;
  private sent = 0;
  private retryMs = FIRST_RETRY_MS;

  constructor(replica: Replica, address: string) {
    this.replica = replica;
    this.address = address;
  }

  async run(): Promise<never> {
    for (;;) {
      try {
        await this.push(await this.connect());
      } catch (error) {
        if (this.retryMs === FIRST_RETRY_MS) console.error(`sync to ${this.address}: ${error}`);
      }
      await sleep(this.retryMs * (0.5 + Math.random() / 2));
      this.retryMs = Math.min(this.retryMs * 2, LAST_RETRY_MS);
    }
  }

  private connect(): Promise<Duplex> {
    return new Promise((resolve, reject) => {
      const headers = { connection: "Upgrade", upgrade: PROTOCOL, "x-replica": this.replica.id };
      const call = request(`http://${this.address}/sync`, { headers, agent: false });
      const timer = setTimeout(() => call.destroy(new Error("no answer")), SILENCE_MS);
      call.on("close", () => clearTimeout(timer));
      call.on("error", reject);
      call.on("response", (response) => call.destroy(new Error(`status ${response.statusCode}`)));
      call.on("upgrade", (_response, socket, head) => {
        clearTimeout(timer);
        socket.setNoDelay(true);
        socket.on("error", reject);
        if (head.length > 0) socket.unshift(head);
        resolve(socket);
      });
      call.end();
    });
  }

  private async push(socket: Duplex): Promise<void> {
    let greeted = false;
    for await (const { cursor } of messages<{ cursor: number }>(socket)) {
      if (!greeted) {
        greeted = true;
        this.retryMs = FIRST_RETRY_MS;
        this.sent = cursor;
      }
      const batch = await this.nextBatch();
      send(socket, batch);
      this.sent = batch.upTo;
    }
  }

  private async nextBatch(): Promise<Batch> {
    const batch = this.replica.changesAfter(this.sent, BATCH_SIZE);
    if (batch.changes.length > 0) return batch;
    await new Promise<void>((resolve) => {
      const wake = () => {
        clearTimeout(timer);
        this.replica.off("change", wake);
        resolve();
      };
      const timer = setTimeout(wake, HEARTBEAT_MS);
      this.replica.on("change", wake);
    });
    return this.replica.changesAfter(this.sent, BATCH_SIZE);
  }
}
