/*
 * Creates the certificates for a temporary cluster: a certificate authority, and one key pair that all members
 * and clients use. The files are in the cluster's directory and are deleted with it. The authority's key is never
 * written to disk.
 */
import { writeFileSync } from "node:fs";
import { join } from "node:path";

export interface Certificates {
  readonly caFile: string;
  readonly certFile: string;
  readonly keyFile: string;
}

const elliptic = { keyType: "ec", curve: "P-256", algorithm: "sha256" } as const;

/** @param hosts IPv4 addresses of the members */
export async function makeCertificates(directory: string, hosts: readonly string[]): Promise<Certificates> {
  // Loaded on demand, because few clusters use TLS.
  const { generate } = await import("selfsigned");
  const authority = await generate([{ name: "commonName", value: "faultline cluster" }], {
    ...elliptic,
    extensions: [
      { name: "basicConstraints", cA: true, critical: true },
      { name: "keyUsage", keyCertSign: true, critical: true },
    ],
  });
  const pair = await generate([{ name: "commonName", value: "member" }], {
    ...elliptic,
    ca: { cert: authority.cert, key: authority.private },
    extensions: [
      { name: "basicConstraints", cA: false, critical: true },
      { name: "keyUsage", digitalSignature: true, critical: true },
      { name: "extKeyUsage", serverAuth: true, clientAuth: true },
      { name: "subjectAltName", altNames: hosts.map((ip) => ({ type: 7, ip })) },
    ],
  });
  const files = {
    caFile: join(directory, "ca.pem"),
    certFile: join(directory, "cert.pem"),
    keyFile: join(directory, "key.pem"),
  };
  writeFileSync(files.caFile, authority.cert);
  writeFileSync(files.certFile, pair.cert);
  writeFileSync(files.keyFile, pair.private, { mode: 0o600 });
  return files;
}

/** etcd's flags for a member that requires a certificate of this authority from clients and peers. */
export const tlsFlags = ({ caFile, certFile, keyFile }: Certificates): string[] =>
  ["", "peer-"].flatMap((side) => [
    `--${side}cert-file=${certFile}`,
    `--${side}key-file=${keyFile}`,
    `--${side}trusted-ca-file=${caFile}`,
    `--${side}client-cert-auth`,
  ]);
