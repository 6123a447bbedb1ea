/*
 * Finds out why a call to an endpoint failed. gRPC reports a wrong scheme, a missing certificate and a lost quorum
 * alike, as a closed connection or a timeout. Plain HTTP requests to the same port tell them apart, for Faultline and
 * for etcd. They contain no password and no token.
 */
import { Transport } from "./transport.ts";

/** Time limit of each request. */
const probeMs = 2_000;

/** @returns the cause and its remedy; undefined if the endpoint shows no fault */
export async function diagnose(endpoint: string, transport: Transport): Promise<string | undefined> {
  const metrics = await transport.get(endpoint, "/metrics", probeMs).catch(errorOf);
  if (typeof metrics === "string") return leaderProblem(metrics);
  const known = causes.find(([pattern]) => pattern.test(`${metrics.code} ${metrics.message}`));
  if (known !== undefined) return known[1];
  if (await answersOtherScheme(endpoint, transport)) {
    return transport.isSecure(endpoint)
      ? "the server does not speak TLS: use http://"
      : "the server speaks TLS: use https:// and --cacert";
  }
  if (!transport.isSecure(endpoint) || !isRejection(metrics)) return undefined;
  return transport.hasCertificate
    ? "the server rejects the client certificate: use a valid --cert from an authority in its --trusted-ca-file"
    : "the server requires a client certificate: use --cert and --key";
}

const untrusted = /SELF_SIGNED|UNABLE_TO_(VERIFY|GET_ISSUER)|CERT_SIGNATURE_FAILURE/;

/** Errors that have one cause, by Node's code or message. */
const causes: readonly (readonly [RegExp, string])[] = [
  [/ECONNREFUSED|ENOENT/, "no server listens there: start the member, or correct --endpoints"],
  [/ENOTFOUND|EAI_AGAIN/, "the host name cannot be resolved: correct --endpoints"],
  [untrusted, "the server's certificate is not trusted: give the certificate of its authority with --cacert"],
  [/CERT_HAS_EXPIRED|CERT_NOT_YET_VALID/, "the server's certificate is not valid now: renew it, or correct the clock"],
  [/CERT_ALTNAME_INVALID/, "the server's certificate is for another host: use one of its names in --endpoints"],
  [
    /does not answer/,
    "no answer: the network drops packets, or the member has had no leader since its start; its log names the members that it cannot reach",
  ],
];

function errorOf(error: unknown): NodeJS.ErrnoException {
  if (error instanceof Error) return error;
  throw error;
}

/** Whether the server refused the client after the TLS handshake: etcd sends an alert, Faultline disconnects. */
const isRejection = ({ message }: Error): boolean =>
  /alert (bad certificate|certificate|unknown ca)|socket hang up|read ECONNRESET|EPIPE/.test(message);

async function answersOtherScheme(endpoint: string, transport: Transport): Promise<boolean> {
  const address = endpoint.replace(/^https?:\/\//, "").replace(/^unixs:/, "unix:");
  const isSecure = transport.isSecure(endpoint);
  const anonymous = new Transport({ insecureTransport: isSecure, insecureSkipTlsVerify: false });
  const other = isSecure ? address : address.replace(/^unix:/, "unixs:");
  const answer = await anonymous.get(other, "/version", probeMs).catch(errorOf);
  // An error about a certificate also proves that the server speaks TLS.
  return typeof answer === "string" || untrusted.test(answer.code ?? "") || /CERT/.test(answer.code ?? "");
}

/** Reads from the metrics of a member whether it has a leader, and to how many members it is connected. */
function leaderProblem(metrics: string): string | undefined {
  if (!/^etcd_server_has_leader 0$/m.test(metrics)) return undefined;
  const count = (samples: RegExp): number => metrics.match(samples)?.length ?? 0;
  const reachable = 1 + count(/^etcd_network_active_peers\{.*\} 1$/gm);
  // etcd before 3.6 reports only the peers to which it has been connected.
  const all = count(/^etcd_network_known_peers\{.*\} 1$/gm) || 1 + count(/^etcd_network_active_peers\{/gm);
  const remedy = reachable < all ? "start or reconnect the others" : "try again after the election";
  return `no leader: ${reachable} of ${all} members reachable; ${remedy}`;
}
