/*
 * Connects a client to the client port of a member. Faults of the network never affect these connections.
 */
import type { Dial } from "../../../scenarios/drive/connection.ts";
import { errno } from "../host/errno.ts";
import { clientPort, clientsIp, type Stage } from "./stage.ts";

export const dialOf =
  ({ network }: Pick<Stage, "network">, ip: number): Dial =>
  (listener) => {
    const socket = network.connect(clientsIp, { ip, port: clientPort });
    socket.isProbing = true;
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
  };
