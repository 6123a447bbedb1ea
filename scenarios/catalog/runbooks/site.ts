/*
 * The names, addresses and paths that a runbook fills into its commands. A page uses those of the operator's machines,
 * a run those of local members. No value contains a character that a shell interprets.
 */

export type Program = "faultline" | "etcd";

interface Installation {
  /** Precedes the names `etcd` and `etcdutl`. */
  readonly toolPrefix: string;
  /** The text of a page about the tools. */
  readonly toolsNote: string;
  /** The lines of a systemd unit that limit restarts. */
  readonly restartLimits: readonly string[];
}

export const installations: { readonly [Name in Program]: Installation } = {
  faultline: {
    toolPrefix: "faultline-",
    toolsNote: "`etcdctl` is etcd's own, or `alias etcdctl=faultline-etcdctl`.",
    restartLimits: [
      "# A restart alone does not help if the history has diverged (65) or the disk has failed (74).",
      "RestartPreventExitStatus=65 74",
    ],
  },
  etcd: { toolPrefix: "", toolsNote: "With etcd 3.4, type `etcdctl` for `etcdutl`.", restartLimits: [] },
};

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
  readonly machines: readonly [Machine, Machine, Machine, ...Machine[]];
  /** Number of members of the cluster. */
  readonly size: number;
  readonly program: Program;
  /** Name of the systemd service, and the user that runs it. */
  readonly service: string;
  readonly user: string;
  readonly clientTls: boolean;
  readonly peerTls: boolean;
  /** Prefix of the keys that the application uses. */
  readonly keyPrefix: string;
}

/** The size of the cluster in a run, and on a page without --members. */
export const standardSize = 3;
export const sizeMax = 9;

/** Returns enough machines for every runbook: at most, one replaces each member of its cluster. */
export const machinesOf = (size: number, at: (position: number) => Machine): Site["machines"] => [
  at(0),
  at(1),
  at(2),
  ...Array.from({ length: Math.max(0, 2 * size - 3) }, (_none, more) => at(3 + more)),
];

/** The members of the cluster that a runbook is about. */
export const membersOf = (site: Site): readonly Machine[] => site.machines.slice(0, site.size);
/** The machines on which a runbook can start new members. */
export const sparesOf = (site: Site): readonly Machine[] => site.machines.slice(site.size, 2 * site.size);
export const withRole = (count: number, role = "member"): readonly string[] =>
  Array.from({ length: count }, () => role);

export const urlOf = (address: string, tls: boolean): string => `${tls ? "https" : "http"}://${address}`;
export const clientUrl = (site: Site, { client }: Machine): string => urlOf(client, site.clientTls);
export const peerUrl = (site: Site, { peer }: Machine): string => urlOf(peer, site.peerTls);
export const isIpAddress = (host: string): boolean => /^[\d.]+$|:/.test(host);

/** The name under which a program of Faultline or etcd is installed. */
export const toolOf = (program: Program, tool: "etcd" | "etcdutl"): string => installations[program].toolPrefix + tool;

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
  readonly size?: number;
  readonly service?: string | undefined;
  readonly dataDir?: string | undefined;
}

/** Returns a site with one member on each machine. The default paths are those of Debian's etcd package. */
export function operatorSite(choices: OperatorChoices): Site {
  const { program, tls, members, size = standardSize, service = program, dataDir } = choices;
  const machines = machinesOf(size, (position) => {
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
  return { machines, size, program, service, user: service, clientTls: tls, peerTls: tls, keyPrefix: "/app/" };
}
