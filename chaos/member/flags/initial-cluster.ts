/*
 * Parses and validates the member list of a new cluster.
 */
import { listOf, urlProblem } from "./urls.ts";

/** One member in `--initial-cluster`, with all its URLs. */
export interface ClusterEntry {
  readonly name: string;
  readonly peerUrls: readonly string[];
}

export interface ClusterFlags {
  readonly name: string;
  readonly advertisePeerUrls: readonly string[];
  readonly initialCluster: readonly ClusterEntry[] | { readonly problem: string };
}

/** Parses `n1=url1,n1=url1b,n2=url2`. Members are in order of their first URL. */
export function initialClusterOf(text: string): ClusterEntry[] | { readonly problem: string } {
  const urlsByName = new Map<string, string[]>();
  for (const item of listOf(text)) {
    const equals = item.indexOf("=");
    const name = equals < 0 ? item : item.slice(0, equals);
    const url = equals < 0 ? "" : item.slice(equals + 1);
    if (url === "") return { problem: `error setting up initial cluster: empty URL given for "${name}"` };
    const problem = urlProblem(url);
    if (problem !== undefined) return { problem: `error setting up initial cluster: ${problem}` };
    urlsByName.set(name, [...(urlsByName.get(name) ?? []), url]);
  }
  return [...urlsByName].map(([name, peerUrls]) => ({ name, peerUrls }));
}

/** Returns the reason why the list does not allow a first start, if any. */
export function bootstrapProblem(flags: ClusterFlags): string | undefined {
  const cluster = flags.initialCluster;
  if ("problem" in cluster) return cluster.problem;
  if (cluster.length === 0) return "initial cluster unset and no discovery endpoints found";
  const own = cluster.find((entry) => entry.name === flags.name);
  if (own === undefined) return `couldn't find local name "${flags.name}" in the initial cluster configuration`;
  const all = cluster.flatMap((entry) => entry.peerUrls);
  if (new Set(all).size !== all.length) return `initial cluster ${clusterText(cluster)} has duplicate url`;
  const missingFromFlag = own.peerUrls.filter((url) => !flags.advertisePeerUrls.includes(url));
  if (missingFromFlag.length > 0) {
    return `--initial-cluster has ${missingFromFlag.join(",")} but missing from --initial-advertise-peer-urls=${flags.advertisePeerUrls.join(",")}`;
  }
  const missingFromCluster = flags.advertisePeerUrls.filter((url) => !own.peerUrls.includes(url));
  if (missingFromCluster.length > 0) {
    return `--initial-advertise-peer-urls has ${missingFromCluster.join(",")} but missing from --initial-cluster=${clusterText([own])}`;
  }
  return undefined;
}

const clusterText = (cluster: readonly ClusterEntry[]): string =>
  cluster.flatMap(({ name, peerUrls }) => peerUrls.map((url) => `${name}=${url}`)).join(",");
