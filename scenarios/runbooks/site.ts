/*
 * The names, addresses and paths that a runbook fills into its commands. A page uses those of the operator's machines,
 * a run those of local members. No value contains a character that a shell interprets.
 */

export type Program = "faultline" | "etcd";

export interface Machine {
  /** Name of the member. */
  readonly name: string;
  readonly host: string;
  /** Addresses as `host:port`: the advertised ones, and those that the member binds. */
  readonly client: string;
  readonly clientListen: string;
  readonly peer: string;
  readonly peerListen: string;
  readonly dataDir: string;
  /** Contains certificates and configuration files. */
  readonly configDir: string;
  readonly backupDir: string;
  /** The file of `ETCD_` variables that the unit reads. */
  readonly settingsFile: string;
  readonly unitFile: string;
  readonly manifestFile: string;
  /** Prints the log of the member. */
  readonly logCommand: string;
}

export interface Site {
  /** A runbook uses as many of them as it has roles. */
  readonly machines: readonly [Machine, Machine, Machine, Machine, Machine, Machine];
  readonly program: Program;
  /** Name of the systemd service, and the user that runs it. */
  readonly service: string;
  readonly user: string;
  readonly clientTls: boolean;
  readonly peerTls: boolean;
  /** Prefix of the keys that the application uses. */
  readonly keyPrefix: string;
}

export const machinesOf = (at: (position: number) => Machine): Site["machines"] => [
  at(0),
  at(1),
  at(2),
  at(3),
  at(4),
  at(5),
];

export const firstThree = (site: Site): readonly Machine[] => site.machines.slice(0, 3);
export const threeMembers: readonly string[] = ["member", "member", "member"];

export const urlOf = (address: string, tls: boolean): string => `${tls ? "https" : "http"}://${address}`;
export const clientUrl = (site: Site, { client }: Machine): string => urlOf(client, site.clientTls);
export const peerUrl = (site: Site, { peer }: Machine): string => urlOf(peer, site.peerTls);
export const isIpAddress = (host: string): boolean => /^[\d.]+$|:/.test(host);

/** The name under which a program of Faultline or etcd is installed. */
export const toolOf = (program: Program, tool: "etcd" | "etcdutl"): string =>
  program === "etcd" ? tool : `faultline-${tool}`;

/** The start of an etcdctl command that talks to these members. */
export const etcdctl = (site: Site, members: readonly Machine[]): string =>
  `etcdctl --endpoints=${members.map((member) => clientUrl(site, member)).join(",")}`;

/** The variables that the workstation has before the first step. */
export const workstationVariables = ({ clientTls }: Site): { readonly [name: string]: string } =>
  clientTls ? { ETCDCTL_CACERT: "ca.crt", ETCDCTL_CERT: "root.crt", ETCDCTL_KEY: "root.key" } : {};

export interface MemberAddress {
  readonly name: string;
  readonly host: string;
  readonly clientPort: number;
  readonly peerPort: number;
}

export interface OperatorChoices {
  readonly program: Program;
  readonly tls: boolean;
  /** Machines beyond these get addresses that are reserved for documentation (RFC 5737). */
  readonly members: readonly MemberAddress[];
  readonly service?: string | undefined;
  readonly dataDir?: string | undefined;
}

/** Returns a site with one member on each machine. The default paths are those of Debian's etcd package. */
export function operatorSite({ program, tls, members, service = program, dataDir }: OperatorChoices): Site {
  const machines = machinesOf((position) => {
    const example = { name: `m${position + 1}`, host: `192.0.2.${position + 1}`, clientPort: 2379, peerPort: 2380 };
    const { name, host, clientPort, peerPort } = members[position] ?? example;
    // A member binds only IP addresses.
    const bound = isIpAddress(host) ? host : "0.0.0.0";
    return {
      name,
      host,
      client: `${host}:${clientPort}`,
      clientListen: `${bound}:${clientPort}`,
      peer: `${host}:${peerPort}`,
      peerListen: `${bound}:${peerPort}`,
      dataDir: dataDir ?? `/var/lib/${service}/default`,
      configDir: `/etc/${service}`,
      backupDir: "/var/backups",
      settingsFile: `/etc/default/${service}`,
      unitFile: `/etc/systemd/system/${service}.service`,
      manifestFile: `/etc/kubernetes/manifests/${service}.yaml`,
      logCommand: `journalctl --boot --unit ${service}`,
    };
  });
  return { machines, program, service, user: service, clientTls: tls, peerTls: tls, keyPrefix: "/app/" };
}
