/*
 * Breaks a TCP connection as a crashed server does.
 */
import type { Socket } from "node:net";

/**
 * Resets the connection, or closes it if this side has ended it already. libuv refuses to reset a socket that is shutting
 * down. Node then never closes that socket, and its process loops for ever when it exits.
 */
export function resetSocket(socket: Socket): void {
  if (socket.writableEnded) socket.destroy();
  else socket.resetAndDestroy();
}
