/*
 * Makes the fault `dropClient`. Both worlds run the client of a store on Node's sockets, so they share this file. The node
 * gets a request and then the end of the connection, as if the client's process had ended. The client gets an error.
 */
import { Socket } from "node:net";
import type { ClientDrop } from "../scenarios/store/store-functions.ts";
import { listensAt } from "./socket-trace.ts";

type Callback = (error?: Error | null) => void;

/** Waits for one drop at a time. */
export class ClientDropper {
  #end: ((node?: string) => void) | undefined;

  /** Returns the name of the node that has lost a client, or undefined if too little was sent in that time. */
  readonly drop = ({ nodes, count, forMs }: ClientDrop): Promise<string | undefined> =>
    new Promise((resolve) => {
      this.close();
      let sends = 0;
      const stopWatching = watchSends((socket) => {
        const node = nodes.find((each) => listensAt(each, { host: socket.remoteAddress, port: socket.remotePort }));
        if (this.#end !== end || node === undefined || socket.writableEnded) return;
        // The parts of one request may be written together.
        if (socket.writableLength > 0 || ++sends < count) return;
        end(node.name);
        socket.destroy(
          Object.assign(new Error("the fault dropClient has closed the connection"), { code: "ECONNRESET" }),
        );
      });
      const timer = setTimeout(() => end(), forMs);
      const end = (node?: string): void => {
        this.#end = undefined;
        clearTimeout(timer);
        stopWatching();
        resolve(node);
      };
      this.#end = end;
    });

  /** Ends the wait, so that no later run meets it. */
  close(): void {
    this.#end?.();
  }
}

/** Reports each write when its bytes have left. Returns the function that ends this. */
function watchSends(onSent: (socket: Socket) => void): () => void {
  const { write } = Socket.prototype;
  Socket.prototype.write = new Proxy(write, {
    apply(original, socket: Socket, [chunk, ...rest]: [unknown, ...(string | Callback | undefined)[]]) {
      const afterWrite: Callback = (error) => {
        rest.find((it) => typeof it === "function")?.(error);
        if (!error && !socket.destroyed) onSent(socket);
      };
      return Reflect.apply(original, socket, [chunk, rest.find((it) => typeof it === "string"), afterWrite]);
    },
  });
  return () => void Object.assign(Socket.prototype, { write });
}
