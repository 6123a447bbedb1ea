/*
 * Opens connections to other members, with or without TLS depending on the scheme of the peer URL. The certificate of
 * the other side must be valid for the host of that URL, even if a drill redirects the connection to a proxy.
 */
import { X509Certificate } from "node:crypto";
import { request as requestPlain } from "node:http";
import { request as requestSecure } from "node:https";
import { isIP, Socket, connect as tcpConnect } from "node:net";
import { type ConnectionOptions, checkServerIdentity, type PeerCertificate, connect as tlsConnect } from "node:tls";
import type { TlsOptions } from "../flags/tls-flags.ts";
import { addressOf, isSecureUrl, isUnixUrl } from "../flags/urls.ts";
import { certificateReason, commonNameOf, nameProblem } from "../ports/certificate-rules.ts";
import { tlsErrorText } from "../ports/tls-errors.ts";
import type { TlsMaterial } from "../ports/tls-material.ts";

export interface Dialled {
  readonly socket: Socket;
  /** The socket emits this event when it is ready for writing. */
  readonly ready: "connect" | "secureConnect";
  /**
   * Describes an error that will persist, such as an invalid certificate. Returns undefined if the other member may
   * only be down.
   */
  readonly explain: (error: NodeJS.ErrnoException) => string | undefined;
}

/** Opens a connection to a peer URL or to `host:port`. */
export type Connect = (peerUrl: string) => Dialled;

/** Connects without TLS. */
export const connectPlain: Connect = (peerUrl) => {
  const place = placeOf(peerUrl);
  return place === undefined ? failedDial(peerUrl) : plainTo(place);
};

/** Stored data may have a URL that was never checked. Such a peer is unreachable, but must not stop this member. */
function failedDial(peerUrl: string): Dialled {
  const text = `the peer URL ${peerUrl} has no valid port; correct it with etcdctl member update`;
  return { socket: new Socket().destroy(new Error(text)), ready: "connect", explain: () => text };
}

const plainTo = (place: Place): Dialled => ({
  socket: tcpConnect({ ...place, noDelay: true }),
  ready: "connect",
  explain: () => undefined,
});

/** Target of a connection: an address, or the file of a unix socket. */
type Place = { readonly host: string; readonly port: number } | { readonly path: string };

export interface PeerDialOptions {
  /** Peer URL → "host:port" to connect to instead. */
  readonly redirects: ReadonlyMap<string, string>;
  /** This member's certificate and its trusted authorities. */
  readonly material: TlsMaterial;
  /** Accepts any certificate, as --peer-auto-tls does. */
  readonly trustAny: boolean;
  readonly names: Pick<TlsOptions, "allowedCommonNames" | "allowedHostnames">;
  /** File of trusted authorities, for error messages; "": the system's. */
  readonly trusted: string;
}

/** Maximum size of an HTTP response. */
const answerBytesMax = 16 * 1024 * 1024;

export class PeerDialler {
  readonly #options: PeerDialOptions;

  constructor(options: PeerDialOptions) {
    this.#options = options;
  }

  readonly connect: Connect = (peerUrl) => {
    const place = this.#placeOf(peerUrl);
    if (place === undefined) return failedDial(peerUrl);
    if (!isSecureUrl(peerUrl)) return plainTo(place);
    return {
      socket: tlsConnect({ ...place, ...this.#tlsFor(peerUrl) }).setNoDelay(true),
      ready: "secureConnect",
      explain: (error) => (isPassing(error) ? undefined : `${peerUrl}: ${this.#inWords(error)}`),
    };
  };

  /** Sends one GET request. Returns undefined without a response. A response whose status is not 200 has no text. */
  get(
    peerUrl: string,
    path: string,
    timeoutMs: number,
  ): Promise<{ readonly clusterIdHex: string; readonly text: string } | undefined> {
    const place = this.#placeOf(peerUrl);
    if (place === undefined) return Promise.resolve(undefined);
    const where = "path" in place ? { socketPath: place.path, headers: { host: "localhost" } } : place;
    const secure = isSecureUrl(peerUrl);
    return new Promise((resolve) => {
      const options = { ...where, path, agent: false, ...(secure ? this.#tlsFor(peerUrl) : {}) };
      const request = (secure ? requestSecure : requestPlain)(options, (response) => {
        const pieces: Buffer[] = [];
        let held = 0;
        response.on("data", (piece: Buffer) => {
          held += piece.length;
          if (held > answerBytesMax) request.destroy();
          else pieces.push(piece);
        });
        response.on("end", () => {
          const clusterIdHex = String(response.headers["x-etcd-cluster-id"] ?? "0");
          const text = Buffer.concat(pieces).toString("utf8");
          resolve({ clusterIdHex, text: response.statusCode === 200 ? text : "" });
        });
      });
      const timer = setTimeout(() => request.destroy(), timeoutMs);
      // Expected: when a cluster starts for the first time, the other members may not be running yet.
      request.on("error", () => resolve(undefined));
      request.on("close", () => {
        clearTimeout(timer);
        resolve(undefined);
      });
      request.end();
    });
  }

  /** --peer-cert-allowed-cn and --peer-cert-allowed-hostname apply to outgoing connections too. */
  #nameError(shown: PeerCertificate): Error | undefined {
    const certificate = new X509Certificate(shown.raw);
    const problem = nameProblem({ certificate, commonName: commonNameOf(shown) }, this.#options.names);
    return problem === undefined ? undefined : new Error(problem);
  }

  #inWords(error: NodeJS.ErrnoException): string {
    const reason = certificateReason(error.code);
    if (reason === undefined) return tlsErrorText(error) ?? error.message;
    const { trusted } = this.#options;
    return `tls: failed to verify certificate: ${reason} (trusted: ${trusted === "" ? "the system's authorities" : trusted})`;
  }

  #placeOf(peerUrl: string): Place | undefined {
    return placeOf(this.#options.redirects.get(peerUrl) ?? peerUrl);
  }

  #tlsFor(peerUrl: string): ConnectionOptions {
    const host = hostOf(peerUrl);
    return {
      ...this.#options.material.now(),
      rejectUnauthorized: !this.#options.trustAny,
      ...(isIP(host) === 0 ? { servername: host } : {}),
      checkServerIdentity: (_dialled, shown) => checkServerIdentity(host, shown) ?? this.#nameError(shown),
    };
  }
}

/** Accepts a URL or `host:port`. As in etcd, localhost is 127.0.0.1. Returns undefined without a valid port. */
function placeOf(url: string): Place | undefined {
  const address = addressOf(url);
  if (isUnixUrl(url)) return { path: address };
  const host = hostOf(url);
  const port = Number(/:(\d+)$/.exec(address)?.[1]);
  return port <= 65_535 ? { host: host === "localhost" ? "127.0.0.1" : host, port } : undefined;
}

/** Returns the name that the certificate must be valid for. For a unix socket without a host it is localhost. */
function hostOf(url: string): string {
  const address = addressOf(url);
  if (isUnixUrl(url)) return address.replace(/[:/].*$/s, "") || "localhost";
  return address.slice(0, address.lastIndexOf(":")).replace(/^\[|\]$/g, "");
}

/** Errors of a member that is down, starting or unreachable. */
const isPassing = ({ code }: NodeJS.ErrnoException): boolean =>
  [
    "ECONNREFUSED",
    "ECONNRESET",
    "ETIMEDOUT",
    "EHOSTUNREACH",
    "ENETUNREACH",
    "EPIPE",
    "ENOTFOUND",
    "EAI_AGAIN",
    // The file of a unix socket does not exist yet.
    "ENOENT",
  ].includes(code ?? "");
