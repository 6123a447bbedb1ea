/*
 * Serves HTTP requests. Client port: JSON gateway, health, version, metrics and debugging. Peer port: version and
 * member list.
 */

import type { IncomingMessage, RequestListener, Server, ServerResponse } from "node:http";
import { TLSSocket } from "node:tls";
import type { MemberRecord } from "../../../core/index.ts";
import { messageOf } from "../../../core/text.ts";
import { checksAt, type HealthOptions, health, runChecks } from "../calls/health.ts";
import type { Metrics } from "../metrics/metrics.ts";
import { commonNameOf } from "../ports/certificate-rules.ts";
import { etcdVersion, storageVersionOf } from "../version.ts";
import { hostNameOf, type WebPolicy } from "./browser-guard.ts";
import type { Profiles } from "./debug-pprof.ts";
import { createHttpServer, type TakeOver } from "./http-server.ts";
import { type JsonGatewayOptions, serveJson } from "./json/gateway.ts";
import { takesStream } from "./json/routes.ts";
import { webSocketHandler } from "./json/web-socket.ts";
import { allowsMethod, sendJson, sendPlain, sendText } from "./responses.ts";

interface VersionSource {
  /** undefined until the cluster has set its version. */
  readonly clusterVersion: () => string | undefined;
}

export interface ClientHttpOptions extends VersionSource {
  /** undefined: no /v3 (etcd: enable-grpc-gateway=false). */
  readonly gateway: JsonGatewayOptions | undefined;
  readonly health: HealthOptions;
  readonly metrics: Metrics;
  /** Values of /debug/vars. */
  readonly variables: () => { readonly [name: string]: unknown };
  /** /debug/pprof; undefined: not served. */
  readonly profiles: Profiles | undefined;
  /** Serves further routes. Resolves to false for an unknown one. */
  readonly serveOther: (url: URL, request: IncomingMessage, response: ServerResponse) => Promise<boolean>;
  /** Host names that clients may use; `*`: all. */
  readonly hostWhitelist: readonly string[];
  readonly pages: WebPolicy;
  /** Whether users are identified by client certificates at the moment. */
  readonly certificatesMatter: () => boolean;
}

export function clientHttp(options: ClientHttpOptions): Server {
  const isEndless = (request: IncomingMessage): boolean => {
    return takesStream(apiPath(urlOf(request) ?? noUrl));
  };
  const serveWebSocket = options.gateway === undefined ? undefined : webSocketHandler(options.gateway);
  const takeOver: TakeOver = (request, socket, head) => {
    if (!hostAllowed(options.hostWhitelist, request) || losesIdentity(options, request)) return false;
    const path = apiPath(urlOf(request) ?? noUrl);
    return path.startsWith("/v3/") && serveWebSocket?.(path, request, socket, head) === true;
  };
  const serve: RequestListener = (request, response) => {
    if (!hostAllowed(options.hostWhitelist, request)) return refuseHost(request, response);
    if (request.method === "OPTIONS") {
      response.end();
      return;
    }
    const clean = cleanTarget(request.url ?? "/");
    if (clean !== undefined) return redirect(request, response, clean);
    const url = urlOf(request);
    if (url === undefined) return sendText(response, 400, "400 Bad Request\n");
    if (options.gateway !== undefined && url.pathname === "/v3") {
      return redirect(request, response, `/v3/${url.search}`);
    }
    if (options.gateway !== undefined && apiPath(url).startsWith("/v3/")) {
      if (losesIdentity(options, request)) return sendText(response, 400, `${lostIdentityText}\n`);
      serveJson(options.gateway, apiPath(url), request, response);
      return;
    }
    answer(options, url, request, response).catch((error: unknown) => {
      if (response.headersSent) response.destroy();
      else sendText(response, 500, `${messageOf(error)}\n`);
    });
  };
  return createHttpServer(serve, { pages: options.pages, isEndless, takeOver });
}

/** Serves only metrics and health. */
export function metricsHttp(options: Pick<ClientHttpOptions, "health" | "metrics" | "pages">): Server {
  const serve: RequestListener = (request, response) => {
    const url = urlOf(request);
    if (url === undefined) return sendText(response, 400, "400 Bad Request\n");
    answerProbe(options, url, request, response)
      .then((answered) => {
        if (!answered) sendText(response, 404, "404 page not found\n");
      })
      .catch((error: unknown) => {
        sendText(response, 500, `${messageOf(error)}\n`);
      });
  };
  return createHttpServer(serve, options);
}

const noUrl = new URL("http://member/");

/** @returns undefined for an invalid URL */
function urlOf(request: IncomingMessage): URL | undefined {
  const target = request.url ?? "/";
  // Not parsed relative to a base URL: a path that starts with two slashes would be a host name.
  const text = target.startsWith("/") ? `http://member${target}` : target;
  return URL.canParse(text) ? new URL(text) : undefined;
}

/**
 * Removes empty, `.` and `..` segments from the path, like Go's HTTP server.
 *
 * @returns undefined if the path is clean already
 */
function cleanTarget(target: string): string | undefined {
  const end = target.indexOf("?");
  const path = end < 0 ? target : target.slice(0, end);
  if (!/^\/(.*\/)?[/.]/.test(path)) return undefined;
  const steps: string[] = [];
  for (const step of path.split("/")) {
    if (step === "..") steps.pop();
    else if (step !== "" && step !== ".") steps.push(step);
  }
  const clean = `/${steps.join("/")}${steps.length > 0 && path.endsWith("/") ? "/" : ""}`;
  return clean === path ? undefined : `${clean}${target.slice(path.length)}`;
}

/** Redirects so that the client repeats the request with the same method and body. */
function redirect(request: IncomingMessage, response: ServerResponse, location: string): void {
  response.statusCode = 307;
  response.setHeader("location", location);
  if (request.method !== "GET" && request.method !== "HEAD") {
    response.end();
    return;
  }
  response.setHeader("content-type", "text/html; charset=utf-8");
  response.end(
    `<a href="${location.replace(/[&"'<>]/g, (letter) => `&#${letter.charCodeAt(0)};`)}">Temporary Redirect</a>.\n\n`,
  );
}

/** Returns the path. The prefix of older releases is replaced by the current one. */
const apiPath = (url: URL): string => url.pathname.replace(/^\/v3beta\//, "/v3/");

async function answer(
  options: ClientHttpOptions,
  url: URL,
  request: IncomingMessage,
  response: ServerResponse,
): Promise<void> {
  if (url.pathname === "/version") {
    if (allowsMethod(request, response, ["GET"])) sendJson(response, versionsOf(options));
  } else if (url.pathname === "/debug/vars") {
    if (allowsMethod(request, response, ["GET"]))
      sendJson(response, options.variables(), "application/json; charset=utf-8");
  } else if (options.profiles?.serve(url, response) === true) return;
  else if (
    !(await answerProbe(options, url, request, response)) &&
    !(await options.serveOther(url, request, response))
  ) {
    sendText(response, 404, "404 page not found\n");
  }
}

/**
 * Serves metrics and health checks.
 *
 * @returns false for other paths
 */
async function answerProbe(
  options: Pick<ClientHttpOptions, "health" | "metrics">,
  url: URL,
  request: IncomingMessage,
  response: ServerResponse,
): Promise<boolean> {
  if (url.pathname === "/metrics") {
    response.setHeader("content-type", options.metrics.contentType);
    response.end(await options.metrics.text());
    return true;
  }
  const isHealth = url.pathname === "/health";
  const checks = isHealth ? [] : checksAt(url);
  if (checks === undefined) return false;
  if (!allowsMethod(request, response, ["GET"])) return true;
  const found = isHealth
    ? await health(options.health, url.searchParams)
    : await runChecks(options.health, checks, url.searchParams);
  if (isHealth && found.status === 200) sendPlain(response, found.text);
  else sendText(response, found.status, found.text);
  return true;
}

// ---- filters -------------------------------------------------------------------------------------------------

/** Unlike the test of browser-guard.ts, the list applies to all clients. */
function hostAllowed(whitelist: readonly string[], { headers, socket }: IncomingMessage): boolean {
  if (whitelist.length === 0 || whitelist.includes("*") || socket instanceof TLSSocket) return true;
  return whitelist.includes(hostNameOf(headers.host ?? ""));
}

function refuseHost(request: IncomingMessage, response: ServerResponse): void {
  const host = request.headers.host ?? "";
  sendText(response, 421, `The host "${host}" is not allowed.\n\nAdd it to --host-whitelist, or use TLS.\n`);
}

const lostIdentityText =
  "CommonName of client sending a request against gateway will be ignored and not used as expected";

/**
 * The JSON gateway does not pass on certificates. A client that relies on its certificate would become anonymous, so
 * its request is refused.
 */
function losesIdentity({ certificatesMatter }: ClientHttpOptions, { socket }: IncomingMessage): boolean {
  return socket instanceof TLSSocket && commonNameOf(socket.getPeerCertificate()) !== "" && certificatesMatter();
}

// ---- peers ---------------------------------------------------------------------------------------------------

/** Reported to members of etcd itself. */
const leastClusterVersion = "3.0.0";
/** A path that etcd does not have. */
export const initialMembersPath = "/faultline/founders";

export interface PeerHttpOptions extends VersionSource {
  readonly pages: WebPolicy;
  readonly clusterIdHex: string;
  readonly members: () => readonly MemberRecord[];
  /** The initial members of the cluster, which a joining member needs. */
  readonly initialMembers: readonly MemberRecord[];
  /** Called when a member of etcd itself tries to connect. */
  readonly onForeignPeer: (request: IncomingMessage) => void;
}

export function peerHttp(options: PeerHttpOptions): Server {
  const serve: RequestListener = (request, response) => {
    response.setHeader("x-etcd-cluster-id", options.clusterIdHex);
    switch (urlOf(request)?.pathname) {
      case "/version":
        if (allowsMethod(request, response, ["GET"])) sendJson(response, versionsOf(options));
        return;
      case "/members":
        if (!allowsMethod(request, response, ["GET"])) return;
        response.setHeader("content-type", "application/json");
        response.end(membersText(options.members()));
        return;
      case initialMembersPath:
        response.setHeader("content-type", "application/json");
        response.end(membersText(options.initialMembers));
        return;
      default:
        // etcd's members open their streams here. They log this response with a clear message, because it is one of
        // etcd's own.
        if (request.url?.startsWith("/raft") === true) {
          response.setHeader("x-server-version", etcdVersion);
          response.setHeader("x-min-cluster-version", leastClusterVersion);
          options.onForeignPeer(request);
          return sendText(response, 412, "incompatible version\n");
        }
        return sendText(response, 404, "404 page not found\n");
    }
  };
  return createHttpServer(serve, options);
}

const versionsOf = (options: VersionSource) => ({
  etcdserver: etcdVersion,
  etcdcluster: options.clusterVersion() ?? "not_decided",
  storage: storageVersionOf(options.clusterVersion()),
});

/** Ids are JSON numbers as in etcd, and may exceed the range of a JavaScript number. */
function membersText(members: readonly MemberRecord[]): string {
  const texts = members.map(
    ({ memberId, peerUrls, name, clientUrls, isLearner }) =>
      `{"id":${memberId},"peerURLs":${JSON.stringify(peerUrls)},${isLearner ? `"isLearner":true,` : ""}"name":${JSON.stringify(name)},"clientURLs":${JSON.stringify(clientUrls)}}`,
  );
  return `[${texts.join(",")}]\n`;
}
