/*
 * The client of the tuning servers. It uses a bare socket, which keeps their runs cheap.
 */
import { once } from "node:events";
import { createConnection, type Socket } from "node:net";

/** Sends one line at a time to one node. It never repeats a call. */
export class LineClient {
  readonly socket: Socket;
  private received = "";
  private failure: Error | undefined;
  private pending: { resolve(line: string): void; reject(error: Error): void } | undefined;

  constructor(host: string, port: number) {
    this.socket = createConnection({ host, port, noDelay: true }).setEncoding("latin1");
    this.socket.on("data", (text: string) => {
      this.received += text;
      if (!text.endsWith("\n")) return;
      this.pending?.resolve(this.received.slice(0, -1));
      this.received = "";
    });
    this.socket.on("error", (error) => {
      this.failure = error;
    });
    this.socket.on("close", () => {
      this.failure ??= new Error("the connection is closed");
      this.pending?.reject(this.failure);
    });
  }

  /** Returns the text after "ok", and throws any other answer. */
  async call(...words: string[]): Promise<string> {
    if (this.failure) throw new Error("not-done", { cause: this.failure });
    const line = await new Promise<string>((resolve, reject) => {
      this.pending = { resolve, reject };
      this.socket.write(`${words.join(" ")}\n`);
    });
    if (!line.startsWith("ok")) throw new Error(line);
    return line.slice(3);
  }
}

/** A key or value is one word that begins with "=". The word "-" stands for a missing value. */
export const encode = (text: string | undefined) => (text === undefined ? "-" : `=${encodeURIComponent(text)}`);
/** The inverse of `encode`. */
export const decode = (word: string) => (word === "-" ? undefined : decodeURIComponent(word.slice(1)));

/** Returns a client when the node has accepted its connection. */
export async function connect(host: string, port: number): Promise<LineClient> {
  const client = new LineClient(host, port);
  await once(client.socket, "connect");
  return client;
}
