/*
 * Holds back all that the proxy writes to HTTP/2 connections while their member is silent. The proxy answers pings
 * itself, so the keep-alive of gRPC would otherwise notice neither a cut nor a paused member. The proxy still reads, so
 * the history has the true time of each call.
 */
import type { Socket } from "node:net";

/** The delay also lets a reply leave that came just before the fault. */
const lookEveryMs = 20;

export class Silence {
  readonly #sockets = new Set<Socket>();
  readonly #timer: NodeJS.Timeout;
  #isSilent = false;

  constructor(isSilent: () => boolean) {
    this.#timer = setInterval(() => this.#set(isSilent()), lookEveryMs).unref();
  }

  add(socket: Socket): void {
    this.#sockets.add(socket);
    socket.once("close", () => this.#sockets.delete(socket));
    if (this.#isSilent) socket.cork();
  }

  close(): void {
    clearInterval(this.#timer);
  }

  #set(isSilent: boolean): void {
    if (isSilent === this.#isSilent) return;
    this.#isSilent = isSilent;
    for (const socket of this.#sockets) socket[isSilent ? "cork" : "uncork"]();
  }
}
