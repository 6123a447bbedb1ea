/*
 * Starts a temporary cluster of real processes and gives the caller its members, links and faults.
 */
import { readFileSync } from "node:fs";
import { serverName } from "./certificates.ts";
import type { ClientOptions, Cluster, ClusterLink, ClusterMember, MemberOrName } from "./cluster.ts";
import { OptionError } from "./cluster-error.ts";
import { retryTakenPorts } from "./link/free-ports.ts";
import { type Link, type LinkState, linksBetween } from "./link/links.ts";
import { type ClusterOptions, type ClusterSettings, settingsOf } from "./options.ts";
import { Readiness } from "./readiness.ts";
import { TemporaryMembers } from "./temporary-members.ts";

/**
 * Starts a cluster on free ports and in a temporary directory. It resolves when every member serves. The processes and
 * files are removed on `close`, and when this process ends for any reason.
 *
 * @throws ClusterError with the logs of the members; nothing is left behind then
 */
export async function startCluster(options: ClusterOptions = {}): Promise<Cluster> {
  const settings = settingsOf(options);
  const { signal } = options;
  return retryTakenPorts(async () => {
    const local = new TemporaryMembers(settings);
    let readiness: Readiness | undefined;
    const endWaits = (): void => readiness?.close();
    signal?.addEventListener("abort", endWaits);
    try {
      await local.open({ tls: settings.tls });
      await local.startDown();
      signal?.throwIfAborted();
      readiness = new Readiness(local, settings);
      await readiness.serving();
      if (settings.users !== undefined) await readiness.createUsers(settings.users);
      return clusterOf({ settings, local, readiness });
    } catch (error) {
      endWaits();
      await local.close();
      signal?.throwIfAborted();
      throw error;
    } finally {
      signal?.removeEventListener("abort", endWaits);
    }
  });
}

interface Parts {
  readonly settings: ClusterSettings;
  readonly local: TemporaryMembers;
  readonly readiness: Readiness;
}

function clusterOf(parts: Parts): Cluster {
  const { local, readiness } = parts;
  const { names, certificates: files } = local;
  const members = names.map((name) => memberOf(name, parts));
  const member = (wanted: MemberOrName): ClusterMember => {
    const found = members.find((each) => each === wanted || each.name === wanted);
    if (found !== undefined) return found;
    const name = typeof wanted === "object" ? `${wanted.name} at ${wanted.endpoint}` : wanted;
    throw new OptionError(`this cluster has no member "${name}"; use ${names.join(", ")}`);
  };
  const close = async (): Promise<void> => {
    readiness.close();
    await local.close();
  };
  return {
    members,
    endpoints: members.map(({ endpoint }) => endpoint),
    directory: local.directory,
    certificates: files && { caFile: files.caFile, certFile: files.certFile, keyFile: files.keyFile },
    clientOptions: (user) => clientOptionsOf(parts, user),
    member,
    leader: async () => member(await readiness.leader()),
    async ready() {
      const majority = local.connectedMajority;
      await (majority.length > 0 ? readiness.serving(majority) : readiness.leader());
    },
    link(one, other, { oneWay = false } = {}) {
      const [from, to] = [member(one).name, member(other).name];
      if (from === to) throw new OptionError(`a link needs two members, but both ends are ${from}`);
      return linkOf([{ from, to }, ...(oneWay ? [] : [{ from: to, to: from }])], parts);
    },
    async partition(...groups) {
      const named = groups.map((group) => group.map((each) => member(each).name));
      const all = [...named, names.filter((name) => !named.flat().includes(name))];
      const areApart = (a: string, b: string) => !all.some((group) => group.includes(a) && group.includes(b));
      await linkOf(linksBetween(names, areApart), parts).isolate();
    },
    async heal() {
      await linkOf(linksBetween(names), parts).heal();
      for (const name of names) local.resume(name);
      await local.startDown();
      await readiness.serving();
    },
    close,
    [Symbol.asyncDispose]: close,
  };
}

function memberOf(name: string, parts: Parts): ClusterMember {
  const { local, readiness } = parts;
  const { clientUrl, peerUrl, dataDir } = local.addressOf(name);
  const ownLinks = linksBetween(local.names, (from, to) => from === name || to === name);
  const { isolate, heal } = linkOf(ownLinks, parts);
  const signal = async (verb: "pause" | "resume"): Promise<void> => {
    readiness.checkOpen();
    if (local.stateOf(name) === "down") throw local.failure(`${name} cannot ${verb}: it is down; use restart()`);
    local[verb](name);
  };
  return {
    name,
    endpoint: clientUrl,
    peerUrl,
    dataDir,
    logFile: local.logFileOf(name),
    get pid() {
      return local.pidOf(name);
    },
    get state() {
      return local.stateOf(name);
    },
    get log() {
      return local.logOf(name);
    },
    ended: async () => (await local.ended(name)).how,
    kill: () => local.kill(name),
    stop: async () => void (await local.stop(name)),
    pause: () => signal("pause"),
    resume: () => signal("resume"),
    async restart() {
      await local.kill(name);
      readiness.checkOpen();
      await local.startDown([name]);
      if (local.connectedMajority.includes(name)) await readiness.serving([name]);
    },
    isolate,
    heal,
  };
}

function linkOf(links: readonly Link[], { local, readiness }: Parts): ClusterLink {
  const set = async (state: LinkState, changed = links): Promise<void> => {
    readiness.checkOpen();
    await local.setLinks(changed, state);
  };
  const held = (): Link[] => links.filter((link) => local.links.stateOf(link) === "held");
  return {
    isolate: () => set("cut"),
    pause: () => set("held"),
    resume: () => set("up", held()),
    kill: () => set("closed"),
    restart: () => set("closed").then(() => set("up")),
    heal: () => set("up"),
  };
}

function clientOptionsOf({ settings, local }: Parts, user: string | undefined): ClientOptions {
  const { certificates } = local;
  const username = user ?? "root";
  const password = settings.users?.[username]?.password;
  if (user !== undefined && password === undefined) {
    throw new OptionError(`this cluster has no user "${user}"; add it to the option users`);
  }
  const credentials = certificates && {
    rootCertificate: readFileSync(certificates.caFile),
    certChain: readFileSync(certificates.certFile),
    privateKey: readFileSync(certificates.keyFile),
  };
  return {
    hosts: local.addresses.map(({ clientUrl }) => clientUrl.replace("https://127.0.0.1:", `https://${serverName}:`)),
    ...(credentials === undefined ? {} : { credentials }),
    ...(password === undefined ? {} : { auth: { username, password } }),
  };
}
