/*
 * Checks the names in a certificate, after TLS has verified its signature.
 */
import { X509Certificate } from "node:crypto";
import { lookup, reverse } from "node:dns/promises";
import { isIP } from "node:net";
import type { DetailedPeerCertificate, PeerCertificate, TLSSocket } from "node:tls";
import { type TlsOptions, wantsClientCertificate } from "../flags/tls-flags.ts";

/**
 * Checks the client certificate of a connection after the handshake.
 *
 * @param isRevoked whether the revocation list contains a serial number
 * @returns the reason for a rejection; undefined if the certificate is accepted
 */
export async function certificateProblem(
  socket: TLSSocket,
  options: TlsOptions,
  isRevoked: (serialNumber: string) => boolean,
): Promise<string | undefined> {
  if (!wantsClientCertificate(options)) return undefined;
  const shown = socket.getPeerCertificate();
  if (Object.keys(shown).length === 0) return "tls: client didn't provide a certificate";
  const certificate = new X509Certificate(shown.raw);
  if (!socket.authorized) {
    return `tls: failed to verify certificate of ${subjectText(certificate)}: ${reasonOf(socket)}`;
  }
  if (serialsOf(socket).some(isRevoked)) {
    return `tls: failed to verify certificate of ${subjectText(certificate)}: certificate was revoked`;
  }
  return (
    nameProblem({ certificate, commonName: commonNameOf(shown) }, options) ??
    (await addressProblem(certificate, socket.remoteAddress ?? "", options))
  );
}

/** Serial numbers of the certificate and its intermediate authorities. No list can revoke a trusted root. */
function serialsOf(socket: TLSSocket): string[] {
  const serials: string[] = [];
  let shown: DetailedPeerCertificate | undefined = socket.getPeerCertificate(true);
  // A root is its own issuer. The chain ends without one if the session was resumed.
  while (shown?.serialNumber !== undefined && (serials.length === 0 || shown.issuerCertificate !== shown)) {
    serials.push(shown.serialNumber);
    shown = shown.issuerCertificate;
  }
  return serials;
}

/** Returns the common name of a certificate: the last one if there are several, "" if there is none. */
export function commonNameOf({ subject }: Pick<PeerCertificate, "subject">): string {
  // The type is a string, but several names are returned as a list.
  const names = [(subject as Partial<typeof subject> | undefined)?.CN ?? []].flat();
  return names.at(-1) ?? "";
}

/** Checks the flags for allowed common names and host names. */
export function nameProblem(
  shown: { readonly certificate: HostCheck; readonly commonName: string },
  { allowedCommonNames, allowedHostnames }: Pick<TlsOptions, "allowedCommonNames" | "allowedHostnames">,
): string | undefined {
  if (allowedCommonNames.length > 0) {
    if (!allowedCommonNames.includes(shown.commonName)) {
      return `certificate authentication failed: common name "${shown.commonName}" is not one of [${allowedCommonNames.join(" ")}]`;
    }
  }
  if (allowedHostnames.length > 0 && !allowedHostnames.some((host) => isValidFor(shown.certificate, host))) {
    return `certificate authentication failed: the certificate is valid for none of [${allowedHostnames.join(" ")}]`;
  }
  return undefined;
}

type HostCheck = Pick<X509Certificate, "checkHost" | "checkIP">;

function isValidFor(certificate: HostCheck, host: string): boolean {
  if (isIP(host) !== 0) return certificate.checkIP(host) !== undefined;
  return certificate.checkHost(host, { subject: "never" }) !== undefined;
}

/**
 * A certificate that contains addresses or host names is accepted only from there. One without any is accepted from
 * everywhere.
 */
async function addressProblem(
  certificate: X509Certificate,
  remoteAddress: string,
  { skipAddressCheck }: TlsOptions,
): Promise<string | undefined> {
  // Clients of a unix socket are on this machine and have no address.
  if (skipAddressCheck || remoteAddress === "") return undefined;
  const address = remoteAddress.replace(/^::ffff:/, "");
  const { hosts, hasAddresses } = alternativeNames(certificate.subjectAltName);
  if (hasAddresses && isIP(address) !== 0 && certificate.checkIP(address) !== undefined) return undefined;
  if (hosts.length === 0) {
    return hasAddresses ? `x509: certificate is not valid for the client's address ${address}` : undefined;
  }
  for (const host of hosts) {
    if (await leadsTo(host, address)) return undefined;
  }
  return `tls: "${address}" does not match any of DNSNames [${hosts.map((host) => `"${host}"`).join(" ")}]`;
}

/** Parses `DNS:a, IP Address:127.0.0.1`, the format of Node. Values with commas are quoted there and match nothing. */
function alternativeNames(text: string | undefined): {
  readonly hosts: readonly string[];
  readonly hasAddresses: boolean;
} {
  const entries = (text ?? "").split(", ");
  return {
    hosts: entries.filter((entry) => entry.startsWith("DNS:")).map((entry) => entry.slice("DNS:".length)),
    hasAddresses: entries.some((entry) => entry.startsWith("IP Address:")),
  };
}

async function leadsTo(host: string, address: string): Promise<boolean> {
  try {
    if (host.startsWith("*.")) {
      const names = await reverse(address);
      return names.some((name) => name.replace(/\.$/, "").split(".").slice(1).join(".") === host.slice(2));
    }
    const found = await lookup(host, { all: true });
    return found.some((entry) => entry.address === address);
  } catch {
    // A name that cannot be resolved does not match.
    return false;
  }
}

function reasonOf({ authorizationError }: TLSSocket): string {
  const code = String(authorizationError ?? "unknown");
  return certificateReason(code) ?? code.toLowerCase().replaceAll("_", " ");
}

/** Describes Node's error code for an invalid certificate; undefined for other errors. */
export const certificateReason = (code: string | undefined): string | undefined => reasons[code ?? ""];

const reasons: { readonly [code: string]: string } = {
  CERT_HAS_EXPIRED: "certificate has expired or is not yet valid",
  CERT_NOT_YET_VALID: "certificate has expired or is not yet valid",
  UNABLE_TO_GET_ISSUER_CERT_LOCALLY: "certificate signed by unknown authority",
  UNABLE_TO_GET_ISSUER_CERT: "certificate signed by unknown authority",
  UNABLE_TO_VERIFY_LEAF_SIGNATURE: "certificate signed by unknown authority",
  SELF_SIGNED_CERT_IN_CHAIN: "certificate signed by unknown authority",
  DEPTH_ZERO_SELF_SIGNED_CERT: "certificate signed by unknown authority",
  CERT_SIGNATURE_FAILURE: "certificate signed by unknown authority",
  INVALID_PURPOSE: "certificate specifies an incompatible key usage",
};

const subjectText = ({ subject }: X509Certificate): string => `"${subject.replaceAll("\n", ", ")}"`;
