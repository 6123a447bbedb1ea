/*
 * Creates the gRPC and HTTP servers of a member, and the listeners that accept connections for them.
 */
import { hexOf, type Member } from "../../core/index.ts";
import type { OpenedDirectory } from "./bootstrap/data-directory.ts";
import { type CallBridge, type CallStatus, statusOf } from "./calls/call-bridge.ts";
import type { CallTarget } from "./calls/call-router.ts";
import type { MemberFlags } from "./flags/flags.ts";
import { urlParts } from "./flags/urls.ts";
import { GrpcTransport } from "./grpc/transport.ts";
import { Profiles } from "./http/debug-pprof.ts";
import { variablesOf } from "./http/debug-vars.ts";
import { foreignPeerWarnings } from "./http/foreign-peers.ts";
import { type ClientHttpOptions, clientHttp, metricsHttp, peerHttp } from "./http/handlers.ts";
import { serveOverHttp2 } from "./http/over-http2.ts";
import { messageBytesMaxOf } from "./interceptors.ts";
import type { Log } from "./log/log.ts";
import type { Metrics } from "./metrics/metrics.ts";
import type { PeerNetwork } from "./network.ts";
import type { ClientAddresses } from "./ports/client-addresses.ts";
import { Listeners, type TlsBySide } from "./ports/listeners.ts";
import { HttpCallers } from "./services/http-callers.ts";
import { OptionalRoutes } from "./web/optional-routes.ts";

export interface ServersOptions {
  readonly flags: MemberFlags;
  readonly log: Log;
  readonly directory: OpenedDirectory;
  readonly tlsBySide: TlsBySide;
  readonly clientAddresses: ClientAddresses;
  readonly member: Member;
  readonly network: PeerNetwork;
  readonly metrics: Metrics;
  /** Answers the calls of clients, after all interceptors. */
  readonly target: CallTarget;
  /** Answers health checks, which need no credentials. */
  readonly callBridge: CallBridge;
  readonly nowMs: () => number;
}

export function createServers(options: ServersOptions): {
  readonly grpc: GrpcTransport;
  readonly listeners: Listeners;
  readonly routes: OptionalRoutes;
} {
  const { flags, log, directory, member, metrics, target } = options;
  const grpc = createGrpc(options);
  const probes = {
    health: {
      target: options.callBridge,
      hasLeader: () => member.raft.leaderId !== undefined,
      noteHealth: (healthy) => metrics.noteHealth(healthy),
      noteCheck: (check) => metrics.noteCheck(check),
    },
    metrics,
  } satisfies Pick<ClientHttpOptions, "health" | "metrics">;
  // An anonymous caller is refused only while authentication is enabled.
  const isAuthEnabled = (): boolean => member.refusalOfOperator(undefined, options.nowMs()) !== undefined;
  const routes = new OptionalRoutes({
    ...{ member, log, callBridge: options.callBridge, backend: directory.backend, traffic: options.network.traffic },
    ...{ apiV2: flags.apiV2, config: flags.config, quotaBytes: flags.config.quotaBytes },
    callers: new HttpCallers({ target, isAuthEnabled, certificateUsers: flags.clientTls.clientCertAuth }),
  });
  const advertised = [...flags.advertiseClientUrls, ...flags.advertisePeerUrls].map((url) => urlParts(url).host);
  const pages = { corsOrigins: flags.corsOrigins, ownHosts: [...advertised, ...flags.hostWhitelist] };
  const listeners = new Listeners({
    flags,
    tlsBySide: options.tlsBySide,
    clientAddresses: options.clientAddresses,
    log,
    peers: options.network,
    peerHttp: peerHttp({
      pages,
      clusterVersion: () => member.clusterVersion,
      clusterIdHex: hexOf(directory.identity.clusterId),
      members: () => member.members,
      initialMembers: directory.identity.members,
      onForeignPeer: foreignPeerWarnings(log),
    }),
    http2: ({ calls, http }) =>
      grpc.protocolWith({ calls, http: http === undefined ? undefined : (request) => serveOverHttp2(http, request) }),
    clientHttp: clientHttp({
      clusterVersion: () => member.clusterVersion,
      gateway: flags.jsonGateway ? { target, messageBytesMax: 2 * messageBytesMaxOf(flags.config) } : undefined,
      ...probes,
      variables: () => variablesOf(member),
      profiles: flags.profiles ? new Profiles() : undefined,
      hostWhitelist: flags.hostWhitelist,
      pages,
      serveOther: (url, request, response) => routes.serve(url, request, response),
      certificatesMatter: () => flags.clientTls.clientCertAuth && isAuthEnabled(),
    }),
    metricsHttp: metricsHttp({ ...probes, pages }),
  });
  return { grpc, listeners, routes };
}

function createGrpc({ flags, member, target }: ServersOptions): GrpcTransport {
  const limits = {
    requestBytesMax: flags.config.requestBytesMax,
    concurrentCallsMax: flags.concurrentCallsMax,
    keepaliveIntervalMs: flags.keepaliveIntervalMs,
    keepaliveTimeoutMs: flags.keepaliveTimeoutMs,
    keepaliveLeastMs: flags.keepaliveLeastMs,
    certificateUsers: flags.clientTls.clientCertAuth,
  };
  const refusalOfHealth = (): CallStatus | undefined =>
    member.raft.configuration.learners.includes(member.raft.id) ? statusOf("notSupportedForLearner") : undefined;
  return new GrpcTransport(target, limits, refusalOfHealth);
}
