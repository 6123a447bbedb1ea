/*
 * Accepts TLS connections: performs the handshake, checks the client certificate, and reloads certificate files when
 * they change. The caller gets a decrypted stream and detects its protocol.
 */
import type { Socket } from "node:net";
import { Server, type TLSSocket } from "node:tls";
import { type TlsOptions, wantsClientCertificate } from "../flags/tls-flags.ts";
import type { Log } from "../log/log.ts";
import { certificateProblem } from "./certificate-rules.ts";
import { tlsErrorText } from "./tls-errors.ts";
import type { TlsMaterial } from "./tls-material.ts";

/** Closes the connection if the handshake takes longer. */
const handshakeMs = 10_000;

export class TlsAcceptor {
  readonly #material: TlsMaterial;
  readonly #server: Server;
  #version: number;

  /**
   * @param options.http2 whether the port serves HTTP/2. Clients that also offer HTTP/1.1 then get HTTP/2, as in etcd:
   *   proxies offer both and need HTTP/2 for gRPC.
   * @param options.onSecure called with each accepted connection, before anything is read from it
   */
  constructor(options: {
    readonly http2: boolean;
    readonly tls: TlsOptions;
    readonly material: TlsMaterial;
    readonly log: Log;
    readonly onSecure: (socket: TLSSocket) => void;
  }) {
    const { tls, material, log, onSecure } = options;
    const supported = options.http2 ? ["h2", "http/1.1"] : ["http/1.1"];
    this.#material = material;
    this.#version = material.version;
    this.#server = new Server({
      ...material.now(),
      // The certificate is checked after the handshake, so that the reason for a rejection can be logged.
      requestCert: wantsClientCertificate(tls),
      rejectUnauthorized: false,
      handshakeTimeout: handshakeMs,
      ALPNCallback: ({ protocols }) => supported.find((name) => protocols.includes(name)),
    });
    const reject = (socket: TLSSocket, error: string, level: "warn" | "debug"): void =>
      log[level](`rejected connection on ${tls.side} endpoint`, {
        "remote-addr": `${socket.remoteAddress ?? ""}:${socket.remotePort ?? ""}`,
        error,
      });
    this.#server.on("secureConnection", (socket) => {
      socket.on("error", () => socket.destroy());
      // If the check itself fails, the connection is rejected.
      const checked = certificateProblem(socket, tls, (serial) => material.isRevoked(serial)).catch(
        (error: unknown) => `the certificate cannot be checked: ${error}`,
      );
      checked
        .then((problem) => {
          if (socket.destroyed) return;
          if (problem === undefined) return onSecure(socket);
          reject(socket, problem, "warn");
          socket.destroy();
        })
        .catch((error: unknown) => {
          reject(socket, String(error), "warn");
          socket.destroy();
        });
    });
    this.#server.on("tlsClientError", (error, socket) => {
      // Load balancers probe a port by connecting and disconnecting, so this is no warning.
      const isDisconnect = (error as NodeJS.ErrnoException).code === "ECONNRESET";
      reject(socket, isDisconnect ? "EOF" : (tlsErrorText(error) ?? error.message), isDisconnect ? "debug" : "warn");
      socket.destroy();
    });
  }

  /** Starts the handshake on a new connection. Nothing may have been read from it yet. */
  accept(socket: Socket): void {
    const material = this.#material.now();
    if (this.#material.version !== this.#version) {
      this.#version = this.#material.version;
      this.#server.setSecureContext(material);
    }
    this.#server.emit("connection", socket);
  }
}
