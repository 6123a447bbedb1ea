/*
 * Reads the settings of a running server as etcd does: from its configuration file if it has one, and otherwise from its
 * flags and its environment. The member's own reader does not fit, because it refuses the flags of other releases.
 */
import { createRequire } from "node:module";
import { posix } from "node:path";
import type * as Yaml from "yaml";
import { messageOf, shellWord } from "../../../../core/text.ts";
import { isRecord } from "../../../../scenarios/shape.ts";
import { OptionError } from "../../../cluster/cluster-error.ts";
import { ask, type Host } from "./host.ts";
import { readHostPaths, type ToHost } from "./host-paths.ts";
import { isContained, type ServerProcess } from "./server-process.ts";

/** The client port or the peer port. The files are absolute paths on the host. */
export interface PortSettings {
  readonly listenUrls: readonly string[];
  readonly caFile: string | undefined;
  /** The certificate with which the server itself connects to such a port. */
  readonly certFile: string | undefined;
  readonly keyFile: string | undefined;
}

export interface ServerSettings {
  readonly name: string;
  /** On the host. */
  readonly dataDirectory: string;
  readonly walDirectory: string | undefined;
  readonly electionTimeoutMs: number;
  readonly initialCluster: string | undefined;
  readonly advertisedClientUrls: readonly string[];
  readonly client: PortSettings;
  readonly peer: PortSettings;
}

/** Returns the value of a flag; undefined if it is absent or empty. */
type Lookup = (flag: string) => string | undefined;

/** @throws OptionError if the configuration file cannot be read, or the data is in no volume */
export async function readSettings(host: Host, server: ServerProcess): Promise<ServerSettings> {
  const toHost: ToHost = isContained(server) ? await readHostPaths(host, server.pid) : (path) => path;
  const inServer = (path: string): string => posix.resolve("/", server.directory, path);
  const absolute = (path: string | undefined) =>
    path && (toHost(inServer(path)) ?? `/proc/${server.pid}/root${inServer(path)}`);
  const configFile = absolute(givenTo(server)("config-file"));
  const value = configFile === undefined ? givenTo(server) : await readConfigFile(host, configFile);
  const urls = (flag: string, port: number) => (value(flag) ?? `http://localhost:${port}`).split(",");
  const files = (prefix: string) => ({
    caFile: absolute(value(`${prefix}trusted-ca-file`)),
    certFile: absolute(value(`${prefix}client-cert-file`) ?? value(`${prefix}cert-file`)),
    keyFile: absolute(value(`${prefix}client-key-file`) ?? value(`${prefix}key-file`)),
  });
  const name = value("name") ?? "default";
  const electionTimeoutMs = Number(value("election-timeout") ?? 1_000);
  if (!Number.isInteger(electionTimeoutMs)) {
    throw new OptionError(`${host.login}: the election-timeout of ${server.title} is not a whole number; correct it`);
  }
  const dataInServer = inServer(value("data-dir") ?? `${name}.etcd`);
  const dataDirectory = toHost(dataInServer);
  if (dataDirectory === undefined) {
    throw new OptionError(
      `${host.login}: the data directory ${dataInServer} of ${server.title} is outside any volume; move it to a named volume or a directory of the host`,
    );
  }
  return {
    name,
    dataDirectory,
    walDirectory: absolute(value("wal-dir")),
    electionTimeoutMs,
    initialCluster: value("initial-cluster"),
    advertisedClientUrls: urls("advertise-client-urls", 2379),
    client: { listenUrls: urls("listen-client-urls", 2379), ...files("") },
    peer: { listenUrls: urls("listen-peer-urls", 2380), ...files("peer-") },
  };
}

const givenTo =
  ({ words, variables }: ServerProcess): Lookup =>
  (flag) => {
    const values = words.flatMap((word, position) => {
      const [, name, value = words[position + 1]] = /^--?([^=]+)(?:=(.*))?$/s.exec(word) ?? [];
      return name === flag ? [value] : [];
    });
    const prefix = `ETCD_${flag.toUpperCase().replaceAll("-", "_")}=`;
    return values.at(-1) || variables.find((each) => each.startsWith(prefix))?.slice(prefix.length) || undefined;
  };

async function readConfigFile(host: Host, path: string): Promise<Lookup> {
  const refuse = (problem: string) =>
    new OptionError(`${host.login}: ${path} ${problem}; repair it, because etcd could not start again after a fault`);
  const [text] = await ask(host, `f=${shellWord(path)}; if [ -f "$f" ]; then answer <"$f"; fi`);
  if (text === undefined) throw refuse("does not exist");
  const yaml: typeof Yaml = createRequire(import.meta.url)("yaml");
  let config: unknown;
  try {
    config = yaml.parse(text, { merge: true, uniqueKeys: false, prettyErrors: false, logLevel: "error" });
  } catch (error) {
    throw refuse(`is not valid YAML (${messageOf(error)})`);
  }
  const field = (map: unknown, key: string) => (isRecord(map) ? map[key] : undefined);
  return (flag) => {
    const section = flag.startsWith("peer-") ? "peer-transport-security" : "client-transport-security";
    const value = field(flag.endsWith("-file") ? field(config, section) : config, flag.replace(/^peer-/, ""));
    return String(value ?? "") || undefined;
  };
}
