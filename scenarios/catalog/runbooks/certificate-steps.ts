/*
 * Steps that create certificates with openssl. The authority and all keys are in the directory of the workstation.
 */
import type { Step } from "./runbook.ts";
import { copyTo } from "./service-steps.ts";
import { isIpAddress, type Machine, type Site } from "./site.ts";

const newKey = (name: string): string =>
  `test -e ${name}.key || openssl genpkey -algorithm EC -pkeyopt ec_paramgen_curve:P-256 -out ${name}.key`;

function sign(name: string, extension: string): string {
  return [
    `openssl req -new -key ${name}.key -subj /CN=${name} |`,
    `  openssl x509 -req -CA ca.crt -CAkey ca.key -CAcreateserial -days 365 -out ${name}.crt \\`,
    `    -extfile <(echo ${extension})`,
  ].join("\n");
}

/** Returns the command that issues a certificate for the existing key of a member. */
export const signMember = ({ name, host }: Machine): string =>
  sign(name, `subjectAltName=${isIpAddress(host) ? "IP" : "DNS"}:${host.replace(/[[\]]/g, "")}`);

export const createAuthority: Step = {
  title: "Create a certificate authority, unless you have one",
  command: `${newKey("ca")}\ntest -e ca.crt || openssl req -x509 -key ca.key -subj /CN=ca -days 3650 -out ca.crt`,
};

/** The common name of the certificate is the name of the user. */
export const certifyUser = (name: string): Step => ({
  title: `Issue a client certificate for the user ${name}`,
  command: `${newKey(name)}\n${sign(name, "extendedKeyUsage=clientAuth")}`,
});

/** Issues and installs the certificate of a member. Returns no step for a site without TLS. */
export function certifyMember(site: Site, on: Machine): Step[] {
  if (!site.clientTls && !site.peerTls) return [];
  const { name, configDir } = on;
  return [
    { title: `Issue a certificate for ${name}`, command: `${newKey(name)}\n${signMember(on)}` },
    { title: `Create the directory for the certificates of ${name}`, on, command: `mkdir -p ${configDir}` },
    copyTo(on, { from: "ca.crt", to: `${configDir}/ca.crt` }),
    copyTo(on, { from: `${name}.crt`, to: `${configDir}/member.crt` }),
    copyTo(on, { from: `${name}.key`, to: `${configDir}/member.key` }),
    { title: `Let ${name} read its key`, on, command: `chown ${site.user} ${configDir}/member.key` },
  ];
}

/** Creates all certificates of a new cluster. Returns no step for a site without TLS. */
export const certifyCluster = (site: Site, members: readonly Machine[]): Step[] =>
  site.clientTls
    ? [createAuthority, certifyUser("root"), certifyUser("app"), ...members.flatMap((on) => certifyMember(site, on))]
    : [];
