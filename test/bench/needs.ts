/*
 * The programs and files that each benchmark needs. A benchmark looks for them before it begins, because it may use one
 * only after many minutes.
 */
import { existsSync } from "node:fs";
import { basename, join, resolve } from "node:path";
import { findProgram } from "../../sim/linux/search-path.ts";
import { stock, stockTool } from "./servers.ts";

interface Need {
  readonly name: string;
  readonly isThere: () => boolean;
  readonly remedy: string;
}

/** The folder of the commit with which the first findings are compared, or "" if none is named. */
export function earlierCheckout(): string {
  const given = process.env["FAULTLINE_RELEASE"];
  return given ? resolve(given) : "";
}

const program = (name: string, remedy: string): Need => ({
  name,
  isThere: () => findProgram(name) !== undefined,
  remedy,
});
const debian = (name: string, pack = name): Need => program(name, `install Debian's ${pack}`);
const file = (path: string, pack: string): Need => ({ ...debian(path, pack), isThere: () => existsSync(path) });

const etcdRemedy = "set FAULTLINE_ETCD to an etcd that has its tools beside it";
const etcd = program(stock.command.join(), etcdRemedy);
const etcdctl = program(stockTool("etcdctl"), etcdRemedy);
const go = debian("go", "golang-go");
const python = debian("/usr/bin/python3", "python3");
const redis = debian("redis-server");
const zookeeper = [debian("java", "zookeeper"), file("/usr/share/java/zookeeper.jar", "zookeeper")];
const services = [python, redis, debian("curl"), file("/usr/lib/postgresql", "postgresql")];
const release: Need = {
  name: "an earlier commit",
  isThere: () => earlierCheckout() !== "" && existsSync(join(earlierCheckout(), "dist/bundles")),
  remedy: "set FAULTLINE_RELEASE to its built checkout",
};

const needs: { readonly [file: string]: readonly Need[] } = {
  "api-v2.ts": [etcd],
  "at-scale.ts": [etcd, etcdctl, program(stockTool("etcdutl"), etcdRemedy)],
  "catch-up.ts": [etcd],
  "checking.ts": [],
  "cluster-runs.ts": [],
  "commands.ts": [etcd, etcdctl],
  "containers.ts": [python, debian("umoci")],
  "crash.ts": [debian("sed"), debian("git")],
  "failover.ts": [etcd],
  "first-findings.ts": [...services, go, debian("pip", "python3-pip"), release],
  "go-package.ts": [go],
  "large.ts": [etcd],
  "native-servers.ts": [redis, ...zookeeper, debian("nft", "nftables"), debian("tc", "iproute2")],
  "typescript-nodes.ts": [],
  "cores.ts": [],
  "readme-example.ts": [],
  "popular-packages.ts": [],
  "elections.ts": [],
  "one-client.ts": [etcd],
  "pair.ts": [etcd],
  "points.ts": [
    debian("gcc"),
    debian("time"),
    file("/usr/include/sqlite3.h", "libsqlite3-dev"),
    file("/usr/include/lmdb.h", "liblmdb-dev"),
  ],
  "scopes.ts": [],
  "service-searches.ts": services,
  "services.ts": services,
  "simulate.ts": [],
  "simulated-etcd.ts": [etcd, go],
  "snapshot.ts": [etcd, etcdctl],
  "start.ts": [etcd],
  "transactions.ts": [],
  "unpacking.ts": [debian("umoci"), debian("skopeo")],
  "watchers.ts": [etcd],
};

/** Ends the process with 2 and one line for each missing need, unless the benchmarks in these files can run. */
export function requireNeedsOf(...paths: readonly string[]): void {
  const lines = [...new Set(paths.map((path) => basename(path)))].flatMap((name) => {
    const listed = needs[name];
    if (listed === undefined) throw new Error(`test/bench/needs.ts has no row for ${name}`);
    return listed.filter((need) => !need.isThere()).map((need) => `${name} needs ${need.name}: ${need.remedy}\n`);
  });
  if (lines.length === 0) return;
  process.stderr.write(`${lines.join("")}No benchmark has run. test/bench/README.md describes the set-up.\n`);
  process.exit(2);
}
