/*
 * Steps on the machine of a member: its settings, its systemd service and its files.
 */
import type { Step } from "./runbook.ts";
import { clientUrl, installations, type Machine, peerUrl, type Site, toolOf, urlOf } from "./site.ts";

/** Values by the name of their flag. */
export type Settings = { readonly [flag: string]: string };

/** Returns the settings with which a member creates or joins a cluster of these members. */
export function settingsOf(site: Site, on: Machine, members: readonly Machine[]): Settings {
  return {
    ...identityOf(site, on, members),
    "listen-peer-urls": urlOf(on.peerListen, site.peerTls),
    "listen-client-urls": urlOf(on.clientListen, site.clientTls),
    "advertise-client-urls": clientUrl(site, on),
    ...(site.clientTls ? tlsSettings(on, "") : {}),
    ...(site.peerTls ? tlsSettings(on, "peer-") : {}),
  };
}

/** The settings that `etcdutl snapshot restore` also needs. */
export const identityOf = (site: Site, on: Machine, members: readonly Machine[]): Settings => ({
  name: on.name,
  "data-dir": on.dataDir,
  "initial-cluster": members.map((member) => `${member.name}=${peerUrl(site, member)}`).join(","),
  "initial-advertise-peer-urls": peerUrl(site, on),
});

export const tlsSettings = ({ configDir }: Machine, prefix: "" | "peer-"): Settings => ({
  [`${prefix}cert-file`]: `${configDir}/member.crt`,
  [`${prefix}key-file`]: `${configDir}/member.key`,
  [`${prefix}trusted-ca-file`]: `${configDir}/ca.crt`,
  [`${prefix}client-cert-auth`]: "true",
});

export const flagsOf = (settings: Settings): string[] =>
  Object.entries(settings).map(([flag, value]) => `--${flag}=${value}`);

/** A command with one flag on each line. */
export const withFlags = (command: string, settings: Settings): string =>
  [command, ...flagsOf(settings)].join(" \\\n  ");

export const writeFile = (path: string, lines: readonly string[], redirection: ">" | ">>" = ">"): string =>
  [`cat ${redirection}${path} <<'EOF'`, ...lines, "EOF"].join("\n");

/** Appends to the settings of the service. The last value of a variable counts. */
export function configure(on: Machine, settings: Settings): Step {
  const lines = Object.entries(settings).map(
    ([flag, value]) => `ETCD_${flag.toUpperCase().replaceAll("-", "_")}=${value}`,
  );
  return { title: `Configure ${on.name}`, on, command: writeFile(on.settingsFile, lines, ">>") };
}

/** With the default paths, this is the unit that the package contains. */
export const unitLines = (site: Site, on: Machine): readonly string[] => [
  "[Unit]",
  "Description=Member of an etcd-compatible cluster",
  "Wants=network-online.target",
  "After=network-online.target",
  "",
  "[Service]",
  "Type=notify",
  `User=${site.user}`,
  `StateDirectory=${site.service}`,
  "StateDirectoryMode=0700",
  `Environment=ETCD_DATA_DIR=${on.dataDir}`,
  `EnvironmentFile=-${on.settingsFile}`,
  `ExecStart=${toolOf(site.program, "etcd")}`,
  "# A member is ready only when a quorum runs.",
  "TimeoutStartSec=infinity",
  "Restart=on-failure",
  "RestartSec=5",
  ...installations[site.program].restartLimits,
  "LimitNOFILE=65536",
  "NoNewPrivileges=true",
  "ProtectSystem=full",
  "PrivateTmp=true",
  "",
  "[Install]",
  "WantedBy=multi-user.target",
];

/** Creates the service on a new machine, and starts it. */
export const install = (site: Site, on: Machine, settings: Settings): Step[] => [
  configure(on, settings),
  { title: `Write the unit of ${on.name}`, on, command: writeFile(on.unitFile, unitLines(site, on)) },
  startChangedUnit(site, on),
];

/** Does not wait, because the service is ready only when a quorum runs. */
export const start = ({ service }: Site, on: Machine): Step => ({
  title: `Start ${on.name}`,
  on,
  command: `systemctl start --no-block ${service}`,
  local: { type: "start", member: on.name, launch: { type: "unit", file: on.unitFile } },
});

export const startChangedUnit = (site: Site, on: Machine): Step => ({
  ...start(site, on),
  command: `systemctl daemon-reload\nsystemctl enable --now --no-block ${site.service}`,
});

export const stop = ({ service }: Site, on: Machine): Step => ({
  title: `Stop ${on.name}`,
  on,
  command: `systemctl stop ${service}`,
  local: { type: "stop", member: on.name },
});

export const crash = ({ name }: Machine): Step => ({ title: `Crash ${name}`, local: { type: "kill", member: name } });

export const copyTo = (machine: Machine, file: { readonly from: string; readonly to: string }): Step => ({
  title: `Copy ${file.from} to ${machine.name}`,
  command: `scp -p ${file.from} root@${machine.host}:${file.to}`,
  local: { type: "copy", ...file },
});

/** No runbook deletes a data directory. */
export const moveDataAside = (on: Machine): Step => ({
  title: `Move the data directory of ${on.name} aside`,
  on,
  command: `mv ${on.dataDir} ${on.dataDir}.$(date +%Y%m%d-%H%M%S)`,
});
