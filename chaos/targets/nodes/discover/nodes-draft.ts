/*
 * Turns the findings on one host into the text of a nodes file, and into remarks for the operator.
 */

import { posix } from "node:path";
import { counted, shellWord } from "../../../../core/text.ts";
import type { Label } from "../../../../reports/host/labels.ts";
import { OptionError } from "../../../cluster/cluster-error.ts";
import { keysOf } from "../file/supervisor.ts";
import { type Address, type ClusterFacts, type ListedMember, urlOf } from "./cluster-facts.ts";
import type { Host } from "./host.ts";
import type { ServerProcess } from "./server-process.ts";
import type { ServerSettings } from "./server-settings.ts";

/** The text of a nodes file, and the remarks about it. */
export interface Draft {
  readonly text: string;
  readonly remarks: readonly { readonly label: Label; readonly text: string }[];
}

interface Findings extends ClusterFacts {
  readonly host: Host;
  readonly server: ServerProcess;
  readonly settings: ServerSettings;
}

interface Voter extends ListedMember {
  readonly client: Address;
  readonly peer: Address;
}

/** Some lines of the file, with the remarks about them. */
interface Section {
  readonly lines: readonly string[];
  readonly remarks: Draft["remarks"];
}

/** A JSON string is valid YAML. Only ASCII remains, because YAML has further line breaks. */
const quoted = (text: string): string =>
  JSON.stringify(text).replace(/[^ -~]/g, (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, "0")}`);
const commented = (line: string, comment: string): string => `${line.padEnd(28)} # ${comment}`;
const isRemote = ({ host }: Address): boolean => !/^(?:localhost|127\.[\d.]+|0\.0\.0\.0|::1?)$/.test(host);
const remarkIf = (applies: boolean, label: Label, text: string) => (applies ? [{ label, text }] : []);

/** @throws OptionError if a drill could not reach the voters, or not tell their hosts apart */
export function draftOf(findings: Findings): Draft {
  const voters = votersOf(findings);
  const sections = [nodes(findings, voters), tls(findings, voters), user(findings), limits(findings)];
  return {
    text: `${sections.flatMap(({ lines }) => lines).join("\n")}\n`,
    remarks: sections.flatMap(({ remarks }) => remarks),
  };
}

function votersOf({ host, members }: Findings): Voter[] {
  const refuse = (problem: string) => new OptionError(`${host.login}: ${problem}`);
  const voters = members
    .filter(({ isLearner }) => !isLearner)
    .toSorted((a, b) => a.name.localeCompare(b.name, "en", { numeric: true }))
    .map((member) => {
      const { name, peers, clients } = member;
      if (name === "") throw refuse(`the member at ${peers.map(urlOf)} has never started; start it, or remove it`);
      // In the file, a loopback address would mean a server on the drill's own machine.
      const [client, peer = client] = [clients.find(isRemote), peers.find(isRemote)];
      if (client !== undefined && peer !== undefined) return { ...member, client, peer };
      throw refuse(`${quoted(name)} advertises no URL for other machines; add one to its advertise-client-urls`);
    });
  for (const { name, client, peer } of voters) {
    const first = voters.find((other) => other.client.host === client.host || other.peer.host === peer.host);
    if (first === undefined || first.name === name) continue;
    throw refuse(`${quoted(first.name)} and ${quoted(name)} share an address; write the nodes file by hand`);
  }
  return voters;
}

function nodes({ host, server, settings, members, isCurrent }: Findings, voters: readonly Voter[]): Section {
  const { name, dataDirectory, electionTimeoutMs } = settings;
  const keys = keysOf(server.supervisor);
  const lineOf = (voter: Voter, position: number): string => {
    const fields = [
      `endpoint: ${quoted(urlOf(voter.client))}`,
      `ssh: ${quoted(voter.name === name ? host.login : `${host.user}@${voter.client.host}`)}`,
      ...(voter.peer.host === voter.client.host ? [] : [`address: ${quoted(voter.peer.host)}`]),
    ];
    return `  - { ${fields.join(", ")} }  # n${position + 1} is the member ${quoted(voter.name)}`;
  };
  const ports = new Set(voters.flatMap(({ peers }) => peers.map(({ port }) => port)));
  const learners = members.length - voters.length;
  return {
    lines: [
      `# The settings are those of ${quoted(host.login)}. A node can have its own ${Object.keys(keys).join(", ")}, sudo, data-dir and peer-ports.`,
      "nodes:",
      ...voters.map(lineOf),
      ...Object.entries(keys).map(([key, value]) =>
        commented(`${key}: ${quoted(value)}`, "the drill kills, pauses and starts this server"),
      ),
      `sudo: ${host.needsSudo}`,
      ...(settings.walDirectory === undefined ? [`data-dir: ${quoted(dataDirectory)}`] : []),
      commented(`peer-ports: [${[...ports].join(", ")}]`, "partitions and delays affect only these ports"),
      `election-timeout: ${electionTimeoutMs}`,
    ],
    remarks: [
      {
        label: "note",
        text: `${counted(voters.length, "voter")}; ${server.title} has its data in ${quoted(dataDirectory)}`,
      },
      ...remarkIf(learners > 0, "note", `the file leaves out ${counted(learners, "learner")}`),
      ...remarkIf(
        !isCurrent,
        "advice",
        "the peer port did not list the members, so they come from initial-cluster, which lacks all later ones; add each further voter of etcdctl member list to the file",
      ),
      ...remarkIf(
        voters.length > 1 && /\/volumes\/[\da-f]{64}\//.test(dataDirectory),
        "advice",
        "the volume is anonymous, so its path differs on each host; give each other node its own data-dir",
      ),
      ...Object.entries({ ...keys, "data-dir": dataDirectory }).flatMap(([key, value]) =>
        remarkIf(
          voters.length > 1 && value.includes(name),
          "advice",
          `${key} contains the name of the member ${quoted(name)}; give each other node its own ${key} if it differs`,
        ),
      ),
    ],
  };
}

/** The folder of kubeadm's certificates for etcd. Undefined for any other server. */
function kubeadmFolderOf({ server, settings }: Findings): string | undefined {
  const { caFile } = settings.client;
  return server.supervisor.type === "staticPod" && caFile?.endsWith("/etcd/ca.crt") ? posix.dirname(caFile) : undefined;
}

/** etcd requires a client certificate whenever it has a trusted CA, also without client-cert-auth. */
function tls(findings: Findings, voters: readonly Voter[]): Section {
  if (voters.every(({ client }) => client.scheme === "http")) return { lines: [], remarks: [] };
  const { host, settings } = findings;
  const folder = kubeadmFolderOf(findings);
  if (folder !== undefined) {
    const names = { cacert: "ca.crt", cert: "healthcheck-client.crt", key: "healthcheck-client.key" };
    const pack = `${host.needsSudo ? "sudo " : ""}tar -cC ${shellWord(folder)} ${Object.values(names).join(" ")}`;
    const text = `the TLS files beside the file: ssh ${shellWord(host.login)} ${shellWord(pack)} | tar -x`;
    return {
      lines: Object.entries(names).map(([key, file]) => `${key}: ${file}`),
      remarks: [{ label: "advice", text: `the drill needs ${text}` }],
    };
  }
  const { caFile } = settings.client;
  const files = [
    ["cacert", "ca.pem", "the certificate of the CA that signed the members' certificates"],
    ...(caFile === undefined
      ? []
      : [
          ["cert", "client.pem", `a client certificate, signed by the CA in the host's ${quoted(caFile)}`],
          ["key", "client-key.pem", "the key of that certificate"],
        ]),
  ];
  return {
    lines: files.map(([key, file]) => `${key}: ${file}`),
    remarks: files.map(([, file, what]) => ({
      label: "advice",
      text: `the drill needs ${file} beside the file: ${what}`,
    })),
  };
}

function user({ needsUser, settings }: Findings): Section {
  if (needsUser === false)
    return { lines: [], remarks: [{ label: "note", text: "authentication is off, so the drill needs no user" }] };
  const hasCertificate = settings.client.caFile !== undefined;
  const condition = needsUser ? "because" : "if";
  const alternative = hasCertificate ? ", unless the client certificate names that user" : "";
  const text = `a user with the role root, ${condition} authentication is on: set user and ETCDCTL_PASSWORD${alternative}`;
  return {
    lines: [
      commented(`${needsUser && !hasCertificate ? "" : "# "}user: root`, "the password comes from ETCDCTL_PASSWORD"),
    ],
    remarks: [{ label: "advice", text: `the drill needs ${text}` }],
  };
}

/** It reads etcd through the API server, and allows for a failover of the load balancer. */
const kubeadmSteady =
  "for try in 1 2 3 4; do kubectl --request-timeout=5s get namespace default && exit; sleep 2; done; exit 1";

/** A restore replaces only the data directory, so a log in another place would not fit it. */
function limits(findings: Findings): Section {
  const { settings } = findings;
  const isKubeadm = kubeadmFolderOf(findings) !== undefined;
  const canRestore = settings.walDirectory === undefined;
  const snapshots = canRestore
    ? "stale snapshots too: a drill may set one node's data aside and restore an older copy; remove lostDisk to forbid that"
    : "no stale snapshots: the member has a separate wal-dir, so they need your own commands copy and restore";
  return {
    lines: [
      "",
      commented("# keep-quorum: false", "allows a plan or a command to take the majority"),
      "# lostDisk restores a stale snapshot, powerLoss reboots without a sync, and clockAhead and clockBack set the clock.",
      `allow: [${canRestore ? "lostDisk" : ""}]`,
      commented("# failover-limit: 5000", "the longest gap in the writes, in ms; by default, as long as any election"),
      commented(
        `# steady: ${isKubeadm ? kubeadmSteady : "./check-service.sh"}`,
        "runs on this machine; if it fails, the drill repairs and ends",
      ),
    ],
    remarks: [
      { label: "note", text: "the file allows kills, stops, pauses, partitions, and delay and loss between the peers" },
      { label: "note", text: `the file allows ${snapshots}` },
      ...remarkIf(
        isKubeadm,
        "advice",
        "each API server of kubeadm fails with its local member; enable steady in the file, so that the drill notices when Kubernetes stops answering",
      ),
    ],
  };
}
