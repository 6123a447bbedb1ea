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
export interface ClusterCertificates extends Certificates {
  /** A member takes the common name of a client's certificate as its user. */
  readonly ofUser: ReadonlyMap<string, Certificates>;
}

const elliptic = { keyType: "ec", curve: "P-256", algorithm: "sha256" } as const;

/** The certificate also has this name. @grpc/grpc-js sends its host as the server name, and Node 26 refuses an address there. */
export const serverName = "localhost";

/**
 * @param hosts IPv4 addresses of the members
 * @param users each gets a further key pair
 */
export async function makeCertificates(
  directory: string,
  hosts: readonly string[],
  users: readonly string[] = [],
): Promise<ClusterCertificates> {
  // Loaded on demand, because few clusters use TLS.
  const { generate } = await import("selfsigned");
  const authority = await generate([{ name: "commonName", value: "faultline cluster" }], {
    ...elliptic,
    extensions: [
      { name: "basicConstraints", cA: true, critical: true },
      { name: "keyUsage", keyCertSign: true, critical: true },
    ],
  });
  const caFile = join(directory, "ca.pem");
  writeFileSync(caFile, authority.cert);
  const issue = async (commonName: string, prefix: string): Promise<Certificates> => {
    const pair = await generate([{ name: "commonName", value: commonName }], {
      ...elliptic,
      ca: { cert: authority.cert, key: authority.private },
      extensions: [
        { name: "basicConstraints", cA: false, critical: true },
        { name: "keyUsage", digitalSignature: true, critical: true },
        { name: "extKeyUsage", serverAuth: true, clientAuth: true },
        {
          name: "subjectAltName",
          altNames: [...hosts.map((ip) => ({ type: 7, ip }) as const), { type: 2, value: serverName }],
        },
      ],
    });
    const files = {
      caFile,
      certFile: join(directory, `${prefix}cert.pem`),
      keyFile: join(directory, `${prefix}key.pem`),
    };
    writeFileSync(files.certFile, pair.cert);
    writeFileSync(files.keyFile, pair.private, { mode: 0o600 });
    return files;
  };
  const ofUser = new Map<string, Certificates>();
  for (const user of users) ofUser.set(user, await issue(user, `user-${ofUser.size}-`));
  return { ...(await issue("member", "")), ofUser };
}

/** etcd's flags for a member that requires a certificate of this authority from clients and peers. */
export const tlsFlags = ({ caFile, certFile, keyFile }: Certificates): string[] =>
  ["", "peer-"].flatMap((side) => [
    `--${side}cert-file=${certFile}`,
    `--${side}key-file=${keyFile}`,
    `--${side}trusted-ca-file=${caFile}`,
    `--${side}client-cert-auth`,
  ]);
