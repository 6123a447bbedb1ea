/*
 * Four ways to start a new cluster with the same settings.
 */
import { certifyCluster } from "./certificate-steps.ts";
import { curl, healthy, listVoters, read, startApplications, write } from "./cluster-steps.ts";
import type { Runbook, Step } from "./runbook.ts";
import { flagsOf, install, type Settings, settingsOf, tlsSettings, withFlags, writeFile } from "./service-steps.ts";
import { type Machine, membersOf, type Site, toolOf, withRole } from "./site.ts";

type StartMember = (site: Site, on: Machine, members: readonly Machine[]) => readonly Step[];

const newCluster = (name: string, source: string, startMember: StartMember): Runbook => ({
  name,
  purpose: `Start a new cluster from ${source}`,
  roles: withRole,
  steps: (site) => {
    const members = membersOf(site);
    const [first] = site.machines;
    return [
      ...certifyCluster(site, members),
      ...members.flatMap((on) => startMember(site, on, members)),
      healthy(site, members),
      listVoters(site, members),
      {
        title: "Ask the health page, as a load balancer does",
        command: curl(site, first, "/health"),
        answer: ['{"health":"true"…}'],
        repeats: true,
      },
      startApplications,
      write(site, [first], "hello"),
      ...members.slice(-1).map((last) => read(site, last, "hello")),
    ];
  },
});

const startInTerminal = (on: Machine, line: string): Step => ({
  title: `Start ${on.name} in a terminal of its own`,
  on,
  command: line,
  local: { type: "start", member: on.name, launch: { type: "command", line } },
});

export const newClusterFlags = newCluster("new-cluster-flags", "flags", (site, on, members) => [
  startInTerminal(on, withFlags(toolOf(site.program, "etcd"), settingsOf(site, on, members))),
]);

export const newClusterConfigFile = newCluster(
  "new-cluster-config-file",
  "configuration files",
  (site, on, members) => {
    const file = `${on.configDir}/member.yaml`;
    const command = `mkdir -p ${on.configDir}\n${writeFile(file, configLines(on, settingsOf(site, on, members)))}`;
    return [
      { title: `Write the configuration file of ${on.name}`, on, command },
      startInTerminal(on, `${toolOf(site.program, "etcd")} --config-file=${file}`),
    ];
  },
);

/** A configuration file has the names of the flags, except that it groups the TLS settings. */
function configLines(on: Machine, settings: Settings): string[] {
  const tls = tlsSettings(on, "");
  const plain = Object.entries(settings).filter(([flag]) => !(flag.replace(/^peer-/, "") in tls));
  const group = Object.entries(tls).map(([flag, value]) => `  ${flag}: ${value}`);
  return [
    ...plain.map(([flag, value]) => `${flag}: "${value}"`),
    ...("cert-file" in settings ? ["client-transport-security:", ...group, "peer-transport-security:", ...group] : []),
  ];
}

export const newClusterSystemd = newCluster("new-cluster-systemd", "systemd units", (site, on, members) =>
  install(site, on, settingsOf(site, on, members)),
);

export const newClusterContainer = newCluster("new-cluster-container", "container manifests", (site, on, members) => [
  {
    title: `Create the directories of ${on.name}`,
    on,
    command: `mkdir -p ${on.configDir}\ninstall -d -m 700 -o ${site.user} ${on.dataDir}`,
  },
  {
    title: `Write the static pod of ${on.name}`,
    note: `The machine needs an image named ${site.program}.`,
    on,
    command: [`cat >${on.manifestFile} <<EOF`, ...podLines(site, on, members), "EOF"].join("\n"),
  },
  {
    title: `Let the kubelet start ${on.name}`,
    on,
    command: "systemctl start kubelet",
    local: { type: "start", member: on.name, launch: { type: "manifest", file: on.manifestFile } },
  },
]);

const podLines = (site: Site, on: Machine, members: readonly Machine[]): string[] => [
  "apiVersion: v1",
  "kind: Pod",
  `metadata: { name: ${site.service}, namespace: kube-system }`,
  "spec:",
  "  hostNetwork: true",
  `  securityContext: { runAsUser: $(id -u ${site.user}) }`,
  "  containers:",
  "    - name: member",
  `      image: ${site.program}`,
  "      imagePullPolicy: Never",
  "      command:",
  ...[toolOf(site.program, "etcd"), ...flagsOf(settingsOf(site, on, members))].map((word) => `        - ${word}`),
  "      volumeMounts:",
  `        - { name: data, mountPath: ${on.dataDir} }`,
  `        - { name: config, mountPath: ${on.configDir}, readOnly: true }`,
  "  volumes:",
  `    - { name: data, hostPath: { path: ${on.dataDir} } }`,
  `    - { name: config, hostPath: { path: ${on.configDir} } }`,
];
