/*
 * Opens and closes the ports of a member: one for peers; one for clients, or two if HTTP and gRPC are separate; and
 * optional ports for metrics and health.
 */
import type { Server as HttpServer } from "node:http";
import type { MemberFlags } from "../flags/flags.ts";
import type { TlsSide } from "../flags/tls-flags.ts";
import { addressOf, type ListenAddress } from "../flags/urls.ts";
import type { Log } from "../log/log.ts";
import type { ClientAddresses } from "./client-addresses.ts";
import { Port, type PortTls, type Protocol } from "./port.ts";

/** TLS for each side that has an https URL. */
export type TlsBySide = { readonly [Side in TlsSide]: PortTls | undefined };

export interface ListenerOptions {
  readonly flags: Pick<MemberFlags, "listenPeer" | "listenClient" | "listenClientHttp" | "listenMetrics">;
  readonly tlsBySide: TlsBySide;
  readonly clientAddresses: ClientAddresses;
  readonly log: Log;
  readonly peers: Protocol;
  readonly peerHttp: HttpServer;
  /** Returns the protocol HTTP/2 for a port that serves gRPC calls, HTTP requests, or both. */
  readonly http2: (services: { readonly calls: boolean; readonly http: HttpServer | undefined }) => Protocol;
  readonly clientHttp: HttpServer;
  readonly metricsHttp: HttpServer;
}

/** Connections to the peer port that are not those of members. They use some of the reserved file descriptors. */
const nonMembersMax = 50;

export class Listeners {
  readonly #options: ListenerOptions;
  readonly #peers: Port;
  readonly #clients: Port;
  readonly #http: Port;
  readonly #metrics: Port;
  #accepting: Promise<void> | undefined;

  constructor(options: ListenerOptions) {
    this.#options = options;
    const { flags, tlsBySide, clientAddresses, http2, peerHttp, clientHttp, metricsHttp } = options;
    const { connectionLimit } = clientAddresses;
    const isSplit = flags.listenClientHttp.length > 0;
    const httpOnly = (http: HttpServer) => ({ protocols: [http2({ calls: false, http })], http });
    const http = isSplit ? undefined : clientHttp;
    this.#peers = new Port({
      secure: tlsBySide.peer,
      protocols: [options.peers, http2({ calls: false, http: peerHttp })],
      http: peerHttp,
      nonMemberLimit: { max: nonMembersMax, members: options.peers },
    });
    this.#clients = new Port({
      connectionLimit,
      secure: tlsBySide.client,
      protocols: [http2({ calls: true, http })],
      http,
    });
    this.#http = new Port({ connectionLimit, secure: tlsBySide.client, ...httpOnly(clientHttp) });
    this.#metrics = new Port({ secure: tlsBySide.client, ...httpOnly(metricsHttp) });
  }

  /**
   * Opens the ports for peers and metrics. Called before the member starts.
   *
   * @throws an error with etcd's text
   */
  async open(): Promise<void> {
    const { flags, log } = this.#options;
    for (const address of flags.listenPeer) await this.#peers.listen(address);
    for (const address of flags.listenMetrics) {
      await this.#metrics.listen(address);
      log.info("serving metrics", { address: address.url });
    }
  }

  /**
   * Reads the requests of clients, those included that are waiting already. May be called several times.
   *
   * @throws an error with etcd's text
   */
  acceptClients(): Promise<void> {
    this.#accepting ??= this.#acceptClients();
    return this.#accepting;
  }

  async #acceptClients(): Promise<void> {
    const { flags, clientAddresses } = this.#options;
    for (const address of flags.listenClientHttp) await this.#http.listen(address, clientAddresses.take(address));
    for (const address of flags.listenClient) await this.#clients.listen(address, clientAddresses.take(address));
  }

  /** {@link acceptClients} with etcd's log lines. Called when the member has published itself to the cluster. */
  async serveClients(): Promise<void> {
    await this.acceptClients();
    const { flags, log } = this.#options;
    const isSplit = flags.listenClientHttp.length > 0;
    const announce = (address: ListenAddress, traffic: string): void => {
      const fields = { traffic, address: addressOf(address.url) };
      if (address.secure) log.info("serving client traffic securely", fields);
      else log.info("serving client traffic insecurely; this is strongly discouraged!", fields);
    };
    for (const address of flags.listenClientHttp) announce(address, "http");
    for (const address of flags.listenClient) announce(address, isSplit ? "grpc" : "grpc+http");
  }

  /** Accepts no more clients. Existing connections continue. */
  stopListening(): void {
    this.#options.clientAddresses.close();
    this.#clients.stopListening();
    this.#http.stopListening();
  }

  destroyClients(): void {
    this.#options.clientAddresses.close();
    this.#clients.destroy();
    this.#http.destroy();
    this.#metrics.destroy();
  }

  destroyPeers(): void {
    this.#peers.destroy();
  }
}
