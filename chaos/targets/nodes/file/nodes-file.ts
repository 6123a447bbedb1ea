/*
 * Reads the file in which an operator describes the nodes of a running cluster (docs/nodes-files.md).
 */

import { createRequire } from "node:module";
import { dirname, resolve } from "node:path";
import type * as Yaml from "yaml";
import { messageOf } from "../../../../core/text.ts";
import { hideSecretsAmong } from "../../../../reports/host/secrets.ts";
import { faultNameShape, kindsNamed, nodesMenu } from "../../../../scenarios/plan/faults/fault-names.ts";
import type { CountedKind } from "../../../../scenarios/plan/faults/kinds.ts";
import { upgradedFaultNames } from "../../../../scenarios/plan/faults/upgrade-names.ts";
import { valuesInWords } from "../../../../scenarios/secrets/command-values.ts";
import type { NamedValue } from "../../../../scenarios/secrets/secrets.ts";
import {
  isRecord,
  listOf,
  matching,
  objectOf,
  oneOfTexts,
  type Shape,
  trueOrFalse,
  type ValidationIssue,
  type ValueOf,
  wholeNumber,
} from "../../../../scenarios/shape.ts";
import { builtInStores, namesStore } from "../../../../scenarios/targets/store/store-name.ts";
import { readText } from "../../../client/text-file.ts";
import { nestingProblem } from "../../../client/yaml-limits.ts";
import { OptionError } from "../../../cluster/cluster-error.ts";
import type { Credentials } from "../../../cluster/credentials.ts";
import { storeBeside } from "../../store/load-store.ts";
import { type CommandName, type Damage, damageNames, damages, writtenCommands } from "./damages.ts";
import { conflictingKeysOf, type Supervisor, supervisorKeys, supervisorOf } from "./supervisor.ts";

/** A shell command for the node, or one for the drill's machine, such as that of a hypervisor. */
type Command = string | { readonly local: string };
type Commands = { readonly [Name in CommandName]?: Command };

export interface Node {
  /** n1, n2, … in the order of the file, as plans name members. */
  readonly name: string;
  readonly endpoint: string;
  /** The destination for ssh. */
  readonly ssh?: string;
  /** Replaces `{container}` in its commands. Without `ssh`, they run on this machine. */
  readonly container?: string;
  /** The address that other nodes see. It replaces `{peer}` in their commands. */
  readonly address: string;
  /** The further ports of a store, by their names in its file. */
  readonly ports?: { readonly [name: string]: number };
  readonly commands: Commands;
  /** With it, the preset supplies the commands that the file lacks. */
  readonly supervisor: Supervisor | undefined;
  /** Its commands run through `sudo -n`. */
  readonly usesSudo: boolean;
  readonly dataDir: string | undefined;
  /** The ports on which it listens to its peers. Empty: they are unknown. */
  readonly peerPorts: readonly number[];
}

export interface NodesFile {
  readonly path: string;
  /** As in `--target`; a file is relative to the working directory. Absent: the nodes have etcd's API. */
  readonly store?: string;
  readonly nodes: readonly Node[];
  readonly sshOptions: readonly string[];
  readonly credentials: Credentials;
  readonly electionTimeoutMs: number;
  /** Time limit of each command. */
  readonly commandSeconds: number;
  readonly allowed: readonly CountedKind[];
  readonly keepsQuorum: boolean;
  readonly failoverLimitMs: number | undefined;
  /** What the server does on an old copy of its data. It counts only where the drill cannot see that itself. */
  readonly onOldData: "panics" | "recovers" | undefined;
  /** A command for the drill's machine that succeeds as long as the operator's application works. */
  readonly steady: string | undefined;
}

type Written = ValueOf<typeof file>;

const endpointPattern = /^(?:https?:\/\/)?(?:\[([\da-f:.]+)\]|([\w.-]+)):\d{1,5}\/?$/i;
const text = matching(/\S/, "a string that is not empty");
const local = objectOf({ local: text });
const command: Shape<Command> = (value, place) => (isRecord(value) ? local : text)(value, place);
const knownCommands = objectOf({}, Object.fromEntries(writtenCommands.map((name) => [name, command])));
const commands: Shape<Commands> = (value, place) =>
  isRecord(value) && "steady" in value
    ? { place: `${place}.steady`, problem: "runs on no node", remedy: "move it to the top level of the file" }
    : knownCommands(value, place);
const port = wholeNumber({ min: 1, max: 65_535 });
const ports: Shape<{ readonly [name: string]: number }> = (value, place) =>
  objectOf(Object.fromEntries(Object.keys(Object(value)).map((name) => [name, port])))(value, place);
/** The file has these keys for all nodes, and a node can replace them. */
const ofEachNode = {
  commands,
  ...supervisorKeys,
  sudo: trueOrFalse,
  "data-dir": matching(/^\/[^\0\n]+$/, "an absolute path, such as /var/lib/etcd"),
  "peer-ports": listOf(port),
};
const node = objectOf(
  { endpoint: matching(endpointPattern, "a client URL such as https://10.0.0.1:2379") },
  {
    ssh: matching(/^\w\S*$/, "HOST or USER@HOST; options belong in ssh-options"),
    container: matching(/^\w[\w./-]*$/, "the name or the number of a container or a pod"),
    address: matching(/^[\w:][\w.:-]*$/, "an IP address or a host name"),
    ports,
    ...ofEachNode,
  },
);
const word: Shape<string | number> = (value, place) => (typeof value === "number" ? undefined : text(value, place));
/** A message must not repeat the value. */
const secret: Shape<string> = (value, place) =>
  typeof value === "string" ? undefined : { place, problem: "is not a string", remedy: "put it in quotes" };
/** Longer than the 90 s for which systemd waits for a service. */
const standardCommandSeconds = 120;
export const standardElectionTimeoutMs = 1_000;
const file = objectOf(
  { nodes: listOf(node) },
  {
    store: text,
    ...ofEachNode,
    allow: listOf(faultNameShape(nodesMenu)),
    "keep-quorum": trueOrFalse,
    "failover-limit": wholeNumber({ min: 100, max: 3_600_000 }),
    "on-old-data": oneOfTexts(["panics", "recovers"]),
    steady: text,
    "ssh-options": listOf(word),
    "election-timeout": wholeNumber({ min: 10, max: 50_000 }),
    "command-timeout": wholeNumber({ min: 1, max: 3_600 }),
    user: text,
    password: secret,
    cacert: text,
    cert: text,
    key: text,
  },
);

/** @throws OptionError that names the file, the line and the remedy */
export function readNodesFile(path: string): NodesFile {
  // Loaded on demand: the module is large, and most drills have no such file.
  const yaml: typeof Yaml = createRequire(import.meta.url)("yaml");
  const lineCounter = new yaml.LineCounter();
  const source = textAt(path);
  const tooDeep = nestingProblem(yaml, { path, text: source });
  if (tooDeep !== undefined) throw new OptionError(tooDeep);
  const document = yaml.parseDocument(source, { lineCounter, prettyErrors: false, merge: true });
  const errorAt = (offset: number, message: string) =>
    new OptionError(`${path}:${lineCounter.linePos(offset).line}: ${message}`);
  const refuse = (issue: ValidationIssue | undefined): void => {
    if (issue === undefined) return;
    const keys = issue.place.match(/[^.[\]]+/g) ?? [];
    const nearest = keys.map((_key, last) => document.getIn(keys.slice(0, last + 1), true)).findLast(yaml.isNode);
    throw errorAt(nearest?.range?.[0] ?? 0, `${issue.place.slice(1) || "the file"}: ${issue.problem}; ${issue.remedy}`);
  };
  // Copied from a web page, such a space could make a repair fail after its fault has succeeded.
  const noBreak = source.indexOf("\u00a0");
  if (noBreak >= 0) throw errorAt(noBreak, "this line has a no-break space; replace it by a plain space");
  const [broken] = document.errors;
  if (broken !== undefined) throw errorAt(broken.pos[0], `this is not valid YAML: ${broken.message}`);
  yaml.visit(document, {
    Pair(_key, { key, value }) {
      // An id such as 0123 or 12e4 must keep its spelling.
      const isContainer = yaml.isScalar(key) && ["container", "docker", "podman"].includes(String(key.value));
      if (isContainer && yaml.isScalar(value) && typeof value.value === "number") value.value = value.source;
    },
    Alias(_key, alias) {
      if (alias.resolve(document) === undefined) throw errorAt(alias.range?.[0] ?? 0, `*${alias.source} has no anchor`);
    },
  });
  const allow = document.get("allow");
  for (const item of yaml.isSeq(allow) ? allow.items.filter(yaml.isScalar) : [])
    if (typeof item.value === "string") item.value = upgradedFaultNames(item.value)[0];
  const written: Written = valuesOf(document, errorAt);
  hideSecretsAmong(valuesIn(written));
  refuse(file(written, ""));
  const nodes = nodesOf(written);
  if (nodes.length === 0) refuse({ place: ".nodes", problem: "is empty", remedy: "list each voter of the cluster" });
  for (const [position, each] of written.nodes.entries()) {
    const keys = conflictingKeysOf({ ...written, ...each });
    const remedy = "keep one; only systemd may accompany docker or podman";
    if (keys.length > 0) refuse({ place: `.nodes[${position}]`, problem: `it has ${keys.join(" and ")}`, remedy });
  }
  for (const each of nodes) refuse(issueOf(each, nodes));
  const { store } = written;
  if (store !== undefined && !namesStore(store)) {
    refuse({
      place: ".store",
      problem: `"${store}" is no store`,
      remedy: `write FILE.ts, or one of ${builtInStores.join(", ")}`,
    });
  }
  const ofEtcd = ["user", "password", "cacert", "cert", "key", "election-timeout"].find((key) => key in written);
  if (store !== undefined && ofEtcd !== undefined) {
    refuse({ place: `.${ofEtcd}`, problem: "applies only to etcd's API", remedy: "set it in the file of the store" });
  }
  const { user: name, password = process.env["ETCDCTL_PASSWORD"] } = written;
  if (name !== undefined && password === undefined) {
    refuse({ place: ".user", problem: "has no password", remedy: "add password, or set ETCDCTL_PASSWORD" });
  }
  if (name === undefined && written.password !== undefined) {
    refuse({ place: ".password", problem: "has no user", remedy: "add user" });
  }
  const user = name === undefined || password === undefined ? undefined : { name, password };
  const beside = (name: string | undefined) => name && resolve(dirname(path), name);
  return {
    path,
    ...(store !== undefined && { store: storeBeside(path, store) }),
    nodes,
    sshOptions: written["ssh-options"]?.map(String) ?? [],
    credentials: { caFile: beside(written.cacert), certFile: beside(written.cert), keyFile: beside(written.key), user },
    commandSeconds: written["command-timeout"] ?? standardCommandSeconds,
    electionTimeoutMs: written["election-timeout"] ?? standardElectionTimeoutMs,
    allowed: (written.allow ?? []).flatMap((name) => kindsNamed(name, "allow")),
    // Each fault of a sole voter takes the quorum.
    keepsQuorum: written["keep-quorum"] ?? nodes.length > 1,
    failoverLimitMs: written["failover-limit"],
    onOldData: written["on-old-data"],
    steady: written.steady,
  };
}

/** The password, and what the commands and the settings of the store can have. */
function valuesIn(part: unknown, key = ""): NamedValue[] {
  if (typeof part === "string") return key === "password" ? [[key, part]] : valuesInWords([part]);
  if (Array.isArray(part) && part.every((word) => typeof word === "string")) return valuesInWords(part);
  return Object.entries(Object(part)).flatMap(([name, inner]) => valuesIn(inner, name));
}

/** The parser refuses aliases that multiply a value without bound, and a merge of something that is no map. */
function valuesOf(document: Yaml.Document, errorAt: (offset: number, message: string) => Error): Written {
  try {
    return document.toJS();
  } catch (error) {
    throw errorAt(0, `its aliases cannot be resolved: ${messageOf(error)}; write the values in their places`);
  }
}

function textAt(path: string): string {
  try {
    const decoded = readText(path);
    if (decoded.ok) return decoded.text;
    throw new OptionError(decoded.error);
  } catch (error) {
    if (!(error instanceof Error && "code" in error)) throw error;
    throw new OptionError(`"${path}" cannot be read (${error.code}); give the file that describes your nodes`);
  }
}

const etcdPeerPort = 2380;

const nodesOf = (written: Written): Node[] =>
  written.nodes.map((each, position) => {
    const { sudo, "data-dir": dataDir, "peer-ports": peerPorts, ...keys } = { ...written, ...each };
    const supervisor = supervisorOf(keys);
    return {
      name: `n${position + 1}`,
      address: addressOf(each).host,
      ...each,
      commands: { ...written.commands, ...each.commands },
      supervisor,
      usesSudo: sudo ?? (supervisor !== undefined && each.ssh?.startsWith("root@") !== true),
      dataDir: dataDir?.replace(/\/+$/, ""),
      peerPorts: peerPorts ?? (written.store === undefined ? [etcdPeerPort] : []),
    };
  });

/** The host and the port at which a node serves clients. */
export const addressOf = ({ endpoint }: Pick<Node, "endpoint">): { readonly host: string; readonly port: number } => ({
  host: endpoint.replace(endpointPattern, "$1$2"),
  port: Number(/(\d+)\/?$/.exec(endpoint)?.[1]),
});

/** The text of a command, wherever it runs. */
export const lineOf = (written: Command): string => (typeof written === "string" ? written : written.local);

function issueOf(own: Node, all: readonly Node[]): ValidationIssue | undefined {
  const place = `.nodes[${all.indexOf(own)}]`;
  const has = (name: CommandName): boolean => name in own.commands;
  const lacksPlace = (it: Command): boolean =>
    (own.ssh === undefined && typeof it === "string") || lineOf(it).includes("{container}");
  if (own.ssh === undefined && (own.supervisor !== undefined || own.usesSudo))
    return { place, problem: "the preset and sudo need a login", remedy: "add ssh" };
  // A forgotten `ssh` must not stop the services of the operator's own machine.
  if (own.container === undefined && Object.values(own.commands).some(lacksPlace)) {
    return {
      place,
      problem: "its commands have no place to run",
      remedy: "add ssh, or container for commands that run on this machine or contain {container}",
    };
  }
  if (has("copy") !== has("restore"))
    return { place, problem: "it has only one of the commands copy and restore", remedy: "add the other" };
  const same = all.find(
    (it) =>
      it !== own && it.supervisor !== undefined && it.supervisor.name === own.supervisor?.name && it.ssh === own.ssh,
  );
  if (same !== undefined)
    return {
      place,
      problem: `${same.name} has the same login and server`,
      remedy: "correct ssh, or the name of its unit or container",
    };
  // The preset and the operator each know only their own rules, queues and copies.
  const paired: readonly Damage[] = ["cut", "delay", "copy"];
  const unpaired = paired.find((name) => own.supervisor !== undefined && !has(name) && has(damages[name].repair));
  if (unpaired !== undefined) {
    const problem = `its command ${damages[unpaired].repair} cannot undo the preset's ${unpaired}`;
    return { place, problem, remedy: `add the command ${unpaired}` };
  }
  // A local command may stop the whole machine, which the preset then cannot reach.
  const presetRepairs = (name: Damage): boolean =>
    own.supervisor !== undefined &&
    !paired.includes(name) &&
    (name === "reboot" || typeof own.commands[name] === "string");
  const needsRepair = (name: Damage): boolean => name !== "copy" && name !== "restore" && !presetRepairs(name);
  const lasting = damageNames.find((name) => has(name) && needsRepair(name) && !has(damages[name].repair));
  if (lasting !== undefined) {
    return {
      place,
      problem: `its command ${lasting} cannot be undone`,
      remedy: `add the command ${damages[lasting].repair}`,
    };
  }
  if (own.commands.cut === undefined) return undefined;
  if (!lineOf(own.commands.cut).includes("{peer}")) {
    return {
      place,
      problem: "its command cut has no {peer}",
      remedy: "write {peer} for the address whose packets it drops",
    };
  }
  const twin = all.find((other) => other !== own && other.address === own.address);
  return (
    twin && { place, problem: `${twin.name} has the address ${own.address} too`, remedy: "set address for each node" }
  );
}
