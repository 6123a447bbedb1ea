/*
 * Lets the host's own code use a simulated socket, without regard to its window.
 */
import type { ByteSocket, SocketListener } from "../../../scenarios/run/clients/connection.ts";
import { errno } from "../errno.ts";
import type { Socket } from "./socket.ts";

export function byteSocketOf(socket: Socket, listener: SocketListener): ByteSocket {
  const unsent: Uint8Array[] = [];
  let isOpen = true;
  const flush = (): void => {
    for (let bytes = unsent[0]; bytes !== undefined && socket.status === 0; bytes = unsent[0]) {
      const count = socket.write(bytes);
      if (count < 0) return;
      if (count < bytes.length) unsent[0] = bytes.subarray(count);
      else unsent.shift();
    }
  };
  const close = (): void => {
    if (isOpen) socket.close();
    isOpen = false;
  };
  socket.onReady = () => {
    flush();
    for (let piece = socket.take(); piece !== undefined && isOpen; piece = socket.take()) listener.data(piece);
    if (!isOpen || !socket.hasEnded) return;
    close();
    listener.closed(socket.status === errno.ECONNRESET ? "ECONNRESET" : undefined);
  };
  return {
    write: (bytes) => {
      if (isOpen) unsent.push(bytes);
      flush();
    },
    close,
  };
}
