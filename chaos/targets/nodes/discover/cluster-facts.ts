/*
 * Asks a running member for the members of its cluster, and whether it requires a user. The requests are made on its host
 * with its own certificates, so no key leaves the host. The list comes from the peer port, which needs no user.
 */
import { shellWord } from "../../../../core/text.ts";
import { isRecord } from "../../../../scenarios/shape.ts";
import { OptionError } from "../../../cluster/cluster-error.ts";
import { ask, type Host } from "./host.ts";
import { isContained, type ServerProcess } from "./server-process.ts";
import type { PortSettings, ServerSettings } from "./server-settings.ts";

export interface Address {
  readonly scheme: string;
  /** An IPv6 address has no brackets. */
  readonly host: string;
  readonly port: number;
}

export interface ListedMember {
  readonly name: string;
  readonly isLearner: boolean;
  readonly peers: readonly Address[];
  readonly clients: readonly Address[];
}

export interface ClusterFacts {
  readonly members: readonly ListedMember[];
  /** False: the members are those of initial-cluster, which does not follow changes of the membership. */
  readonly isCurrent: boolean;
  /** Undefined: the member did not say. */
  readonly needsUser: boolean | undefined;
}

export const urlOf = ({ scheme, host, port }: Address): string =>
  `${scheme}://${host.includes(":") ? `[${host}]` : host}:${port}`;

/**
 * `request METHOD PATH BODY` uses the variables of `variablesOf`. A minimal installation has no curl. etcd's peer port offers
 * HTTP/2 in its TLS handshake, but does not serve the members with it.
 */
const requestFunction = `
request() {
  if command -v curl >/dev/null; then
    curl -q -gsk --http1.1 -m 20 --noproxy '*' \${cert:+--cert "$cert" --key "$key"} \${3:+-d "$3"} "$url$2"
    return
  fi
  printf '%s %s HTTP/1.0\\r\\nHost: localhost\\r\\nContent-Length: %s\\r\\n\\r\\n%s' "$1" "$2" \${#3} "$3" | case $url in
    https:*) timeout 20 openssl s_client -quiet -connect "\${url#*//}" \${cert:+-cert "$cert" -key "$key"} ;;
    *) timeout 20 bash -c 'exec 3<>"/dev/tcp/$0/$1" && cat >&3 && cat <&3' "$host" "\${url##*:}" ;;
  esac
}`;

/** The JSON gateway can be turned off. */
const askForUser = `{
  request POST /v3/kv/range '{"key":"AA==","count_only":true,"serializable":true}'
  etcdctl --endpoints "$url" \${cert:+--insecure-skip-tls-verify --cert "$cert" --key "$key"} auth status 2>&1
}`;
const userIsNeeded = /user name (?:is empty|not found)|etcdserver: permission denied|CommonName of client|Status: true/;

/** @throws OptionError if no source names the members */
export async function readClusterFacts(
  host: Host,
  server: ServerProcess,
  settings: ServerSettings,
): Promise<ClusterFacts> {
  // A container listens in its own network, where the programs of the host can reach it.
  const shell = isContained(server) ? `nsenter -t ${server.pid} -n sh` : "sh";
  const script = [
    `${variablesOf(settings.peer)} && request GET /members`,
    `${variablesOf(settings.client)} && ${askForUser}`,
  ].map((line) => `${shell} -c ${shellWord(`${requestFunction}\n${line}`)} | answer`);
  const [list = "", access = ""] = await ask(host, script.join("\n"));
  const current = membersIn(list);
  const members = current ?? initialMembers(settings);
  if (members.length === 0) {
    throw new OptionError(
      `${host.login}: the peer port did not list the members, and initial-cluster is not set; install curl there, or give the login of another member`,
    );
  }
  const isKnown = userIsNeeded.test(access) || /"header"|Status: false/.test(access);
  return { members, isCurrent: current !== undefined, needsUser: isKnown ? userIsNeeded.test(access) : undefined };
}

/** Returns a command that fails if the port has no TCP address. */
function variablesOf({ listenUrls, certFile = "", keyFile = "" }: PortSettings): string {
  const [address] = addressesIn(listenUrls);
  if (address === undefined) return "false";
  const host = address.host.replace(/^0\.0\.0\.0$/, "127.0.0.1").replace(/^::$/, "::1");
  const cert = address.scheme === "https" ? certFile : "";
  return Object.entries({ host, url: urlOf({ ...address, host }), cert, key: keyFile })
    .map(([name, value]) => `${name}=${shellWord(value)}`)
    .join(" ");
}

/** Leaves out Unix sockets, and each text that is not a plain URL. */
function addressesIn(urls: unknown): Address[] {
  return (Array.isArray(urls) ? urls : []).flatMap((url) => {
    const [, scheme, inBrackets, host = inBrackets, port] =
      /^(https?):\/\/(?:\[([\da-fA-F:.]+)\]|(\w[\w.-]*)):(\d{1,5})\/?$/.exec(String(url).trim()) ?? [];
    return scheme === undefined || host === undefined ? [] : [{ scheme, host, port: Number(port) }];
  });
}

/** @param response with or without its headers @returns undefined if it is not a list of members */
function membersIn(response: string): ListedMember[] | undefined {
  let list: unknown;
  try {
    list = JSON.parse(response.replace(/^HTTP.*?\r\n\r\n/s, ""));
  } catch {
    return undefined;
  }
  if (!Array.isArray(list) || list.length === 0 || !list.every(isRecord)) return undefined;
  return list.map(({ name, isLearner, peerURLs, clientURLs }) => ({
    name: String(name ?? ""),
    isLearner: isLearner === true,
    peers: addressesIn(peerURLs),
    clients: addressesIn(clientURLs),
  }));
}

/** Assumes that each member serves clients at its peer address, on the port of the asked member. */
function initialMembers({ initialCluster = "", advertisedClientUrls }: ServerSettings): ListedMember[] {
  const entries = [...initialCluster.matchAll(/([^=,\s][^=,]*)=([^,]+)/g)];
  return [...new Set(entries.map(([, name = ""]) => name))].map((name) => {
    const peers = addressesIn(entries.filter((entry) => entry[1] === name).map((entry) => entry[2]));
    const clients = peers.flatMap(({ host }) => addressesIn(advertisedClientUrls).map((own) => ({ ...own, host })));
    return { name, isLearner: false, peers, clients };
  });
}
