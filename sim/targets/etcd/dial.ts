/*
 * Connects a client to the client port of a member. Faults of the network never affect these connections.
 */
import type { Dial } from "../../../scenarios/run/clients/connection.ts";
import { byteSocketOf } from "../../machine/net/byte-socket.ts";
import type { Stage } from "../../world/stage.ts";
import { clientPort, clientsIp } from "./addresses.ts";

export const dialOf =
  ({ network }: Pick<Stage, "network">, ip: number): Dial =>
  (listener) => {
    const socket = network.connect(clientsIp, { ip, port: clientPort });
    socket.isProbing = true;
    return byteSocketOf(socket, listener);
  };
