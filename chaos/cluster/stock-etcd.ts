/*
 * A binary of etcd as a program: where it is, which release it is, and what it offers.
 */

import { existsSync } from "node:fs";
import { readFile } from "node:fs/promises";
import { dirname, join, resolve } from "node:path";
import { isExecutable } from "../../reports/host/paths.ts";
import { etcdShutdownMsPerPeer } from "../../scenarios/run/faults/fault-effect.ts";
import { ClusterError, OptionError } from "./cluster-error.ts";
import { askVersion, type Release, type StockEtcd } from "./member-program.ts";
import { programNamed } from "./programs.ts";

/** Compiles a program of the release or checkout in a text such as `etcd@3.7.5`, and returns its path. */
export type CompileEtcd = (target: string, name: "etcd" | "etcdctl" | "etcdutl") => Promise<string>;

/** The variable that makes a binary with failpoints serve them at an address. */
export const failpointVariable = "GOFAIL_HTTP";

/** A stock etcd inherits all variables except those that would configure it, or send its peer traffic to a proxy. */
const configuring = /^(?:ETCD_(?!UNSUPPORTED_ARCH)|NOTIFY_SOCKET$|(?:https?|all)_proxy$)/i;

/**
 * Finds the binary: the given path, FAULTLINE_ETCD, then PATH.
 *
 * @throws OptionError with the remedy
 */
export function findEtcd(
  given = process.env["FAULTLINE_ETCD"] || undefined,
  remedy = "install etcd-server or set FAULTLINE_ETCD to the binary",
): string {
  const binary = given ?? programNamed("etcd");
  if (binary === undefined) throw new OptionError(`PATH has no etcd; ${remedy}`);
  if (isExecutable(binary)) return binary;
  const problem = existsSync(binary) ? "is not an executable file" : "does not exist";
  throw new OptionError(`${binary} ${problem}; ${remedy}`);
}

/** @param otherBinaries its other releases */
export function etcdAt(binary: string, otherBinaries: readonly string[] = []): StockEtcd {
  // A search asks once, and not for each run.
  let versions: Promise<readonly string[]> | undefined;
  const program: StockEtcd = {
    name: "etcd",
    binary,
    isOwn: false,
    takesOwnProxies: false,
    keepsProposalsInTransfer: false,
    // It first ends its round of version requests, one peer after the other. In 3.5 each lasts until the peer closes the
    // idle connection.
    shutdownMsPerPeer: etcdShutdownMsPerPeer,
    otherReleases: otherBinaries.map((other) => etcdAt(other)),
    command: (flags = []) => ({ command: binary, args: flags }),
    environment: () => Object.fromEntries(Object.entries(process.env).filter(([name]) => !configuring.test(name))),
    selection: () => (binary === programNamed("etcd") ? {} : { FAULTLINE_ETCD: resolve(binary) }),
    tools() {
      const find = (name: string) => [join(dirname(binary), name)].find(existsSync) ?? programNamed(name);
      // Before 3.5, etcdctl has the commands of etcdutl.
      return { etcd: binary, etcdctl: find("etcdctl"), etcdutl: find("etcdutl") ?? find("etcdctl") };
    },
    title: () =>
      releaseOf(program).then(
        ({ version }) => `etcd ${version}`,
        () => binary,
      ),
    async tested(flags = []) {
      versions ??= versionsOf(program);
      const [version, ...otherVersions] = await versions;
      const environment = program.selection();
      return {
        program: "etcd",
        ...(version === undefined ? {} : { version }),
        binary: resolve(binary),
        ...(otherVersions.length === 0 ? {} : { otherVersions }),
        flags,
        ...(Object.keys(environment).length === 0 ? {} : { environment }),
      };
    },
    releases: () => Promise.all([program, ...program.otherReleases].map(releaseOf)),
    // The code of gofail contains the name of its variable.
    hasFailpoints: async () => (await readFile(binary)).includes(failpointVariable),
  };
  return program;
}

async function releaseOf(program: StockEtcd): Promise<Release> {
  const version = /^etcd Version: (\d+\.\d+\.\d+)/m.exec((await askVersion(program)).stdout)?.[1];
  if (version !== undefined) return { program, version };
  throw new ClusterError(`${program.binary} --version prints no version of etcd; give the path of an etcd`);
}

/** Empty if a binary prints no version. The run then shows whether it is an etcd. */
const versionsOf = (program: StockEtcd): Promise<readonly string[]> =>
  program.releases().then(
    (releases) => releases.map(({ version }) => version),
    (error: unknown) => (error instanceof ClusterError ? [] : Promise.reject(error)),
  );
