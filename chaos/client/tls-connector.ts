/*
 * Two corrections to the TLS connections of grpc-js. Both need internals, of grpc-js and of Node, and are left out if a
 * release lacks those. channel.ts then still replaces a connection that has stopped answering.
 */
import { isIP, type Socket } from "node:net";
import { constants } from "node:os";
import type { ChannelCredentials } from "@grpc/grpc-js";

const resetPollMs = 100;

/** Changes how these credentials connect, and returns them. */
export function withCorrectedConnector(secure: ChannelCredentials): ChannelCredentials {
  if (typeof secure._createSecureConnector !== "function") return secure;
  const connectorOf = secure._createSecureConnector.bind(secure);
  secure._createSecureConnector = (target, options, callCredentials) => {
    const connector = connectorOf(target, options, callCredentials);
    dropAddressAsName(connector);
    const connect = connector.connect.bind(connector);
    connector.connect = async (tcp) => {
      // grpc-js does this only after the handshake, so a paused server would keep the process of a closed client alive.
      tcp.unref();
      const connected = await connect(tcp);
      destroyAfterReset(connected.socket);
      return connected;
    };
    return connector;
  };
  return secure;
}

/**
 * Removes an IP address from the TLS server name, where RFC 6066 forbids it. grpc-js sends it, and Node prints a
 * warning. The certificate is still checked against the address.
 */
function dropAddressAsName(connector: object): void {
  const { connectionOptions } = connector as { readonly connectionOptions?: { servername?: string } };
  if (connectionOptions !== undefined && isIP(connectionOptions.servername ?? "") !== 0) {
    delete connectionOptions.servername;
  }
}

/**
 * Node's HTTP/2 over TLS can miss the death of its server:
 *
 * 1. The server is killed, and its kernel resets the connection.
 * 2. The session writes before it has read again. The write fails, and the session ignores that.
 * 3. It writes once more. The TLS layer still waits for the first write, so this one never ends.
 * 4. A session does not read during a write. So no event follows, and each call times out.
 *
 * The kernel knows that the socket has no peer. `remoteAddress` cannot show that, because Node caches it.
 */
function destroyAfterReset(socket: Socket & { readonly _handle?: { getpeername?(out: object): number } | null }): void {
  let wasReset = false;
  const timer = setInterval(() => {
    // A session that still reads has had one interval for the server's last bytes.
    if (wasReset) socket.destroy();
    else wasReset = socket._handle?.getpeername?.({}) === -constants.errno.ENOTCONN;
    if (socket.destroyed) clearInterval(timer);
  }, resetPollMs).unref();
}
