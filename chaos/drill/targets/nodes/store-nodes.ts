/*
 * An operator's nodes of a store without etcd's API. The store's file supplies only the client: the drill never prepares,
 * starts or sets up such nodes.
 */
import { randomBytes } from "node:crypto";
import { assert } from "../../../../core/index.ts";
import { withPlainData } from "../../../../scenarios/store/data-limits.ts";
import { identityAt, takesCalls } from "../../../../scenarios/store/facts.ts";
import type { StoreNodes } from "../../../../scenarios/store/store.ts";
import { errorText } from "../../../../scenarios/store/store-error.ts";
import { storeFitting } from "../../../../scenarios/store/store-fitting.ts";
import { trialOf } from "../../../../scenarios/store/trial.ts";
import { ClusterError, OptionError } from "../../../cluster/cluster-error.ts";
import { seededRandom } from "../../../member/random.ts";
import type { ClusterOptions } from "../../members/cluster-options.ts";
import { type LoadedStore, StoreCluster } from "../store/store-cluster.ts";
import type { Aftermath, OpenTarget, Target } from "../target.ts";
import { effectChecks } from "./fault-effect.ts";
import { checkLogins } from "./node-commands.ts";
import { NodeControl } from "./node-control.ts";
import { makeNodeFault, type Nodes } from "./node-faults.ts";
import { nodesTarget } from "./nodes.ts";
import type { NodesFile } from "./nodes-file.ts";

const removeMs = 10_000;

/** @throws OptionError */
export function storeNodesTarget(file: NodesFile, given: LoadedStore): Target {
  const store = { ...given, nodes: file.nodes.length, has: given.has.filter((name) => name !== "setUp") };
  const nodes = addressesOf(file, store);
  const target = nodesTarget(file);
  return {
    ...target,
    trial: trialOf(store, seededRandom),
    possibleAbilities: ["processes", "cut"],
    ...storeFitting(target.name, withPlainData(store), seededRandom),
    tested: async () => ({ program: target.name, flags: [] }),
    open: (options) => open(file, store, nodes, options),
  };
}

/** The endpoint has the first port. */
function addressesOf({ path, nodes }: NodesFile, store: LoadedStore): StoreNodes {
  const { ports: names, file, groups } = store;
  if (groups !== undefined && groups.length !== nodes.length) {
    throw new OptionError(`${path}: nodes: ${file.name} has groups, so list one node for each of ${groups.join(", ")}`);
  }
  const [first, ...others] = nodes.map(({ name, endpoint, ports = {} }, position) => {
    const unknown = Object.keys(ports).find((port) => !names.includes(port));
    if (unknown !== undefined) {
      throw new OptionError(
        `${path}: nodes[${position}].ports: ${file.name} has no port ${unknown}; use ${names.join(", ")}`,
      );
    }
    const [, host = "", port] = /^(?:\w+:\/\/)?\[?(.*?)\]?:(\d+)\/?$/.exec(endpoint) ?? [];
    return { name, ...identityAt(store, position), host, ports: { ...ports, [names[0]]: Number(port) }, directory: "" };
  });
  assert(first !== undefined, "a nodes file has a node");
  return [first, ...others];
}

async function open(
  file: NodesFile,
  store: LoadedStore,
  addresses: StoreNodes,
  options: ClusterOptions,
): Promise<OpenTarget> {
  await checkLogins(file);
  const prefix = `faultline-drill-${randomBytes(6).toString("hex")}-`;
  const control = new NodeControl(file, options.directory);
  const members = { names: addresses.map(({ name }) => name), stateOf: (name: string) => control.stateOf(name) };
  const cluster = new StoreCluster(store, { members, nodes: addresses, prefix }, options);
  const nodes: Nodes = {
    ...{ file, control, cluster, onEnd: options.onEnd, faultsWithoutEffect: [] },
    // A store may answer reads without a majority, so no answer shows that a cut has failed.
    signs: { isAlive: async (node, timeoutMs) => (await cluster.leads(node, timeoutMs)) !== undefined },
  };
  try {
    await cluster.load();
    const late = await cluster.untilReady();
    if (late !== undefined)
      throw new ClusterError(`${late.problem}; a drill begins only when each node of ${file.path} serves`);
  } catch (error) {
    await cluster.close();
    throw error;
  }
  const close = async () => {
    try {
      await control.close();
      const failure = await cluster.failureOfFile();
      if (failure !== undefined) {
        process.stderr.write(`faultline: ${store.file.name} has failed; delete the keys that begin with ${prefix}\n`);
        throw failure;
      }
      await clean(cluster, store, prefix);
    } finally {
      await cluster.close();
    }
    return { revise: (checks) => [...checks, ...effectChecks(nodes.faultsWithoutEffect)] } satisfies Aftermath;
  };
  return { cluster, make: (fault) => makeNodeFault(fault, nodes), close };
}

/** Waits until the repaired nodes serve, and deletes the drill's keys. @throws ClusterError that says what is left to do */
async function clean(cluster: StoreCluster, store: LoadedStore, prefix: string): Promise<void> {
  const { has, file } = store;
  const remedy = `delete the keys that begin with ${prefix}`;
  const late = await cluster.untilServing();
  if (late !== undefined)
    throw new ClusterError(`a node does not serve after its repair: ${late.problem}\nthen ${remedy}`);
  if (!has.includes("remove")) return void process.stderr.write(`faultline: ${file.name} has no remove; ${remedy}\n`);
  const nodes = [...cluster.names.keys()].filter((node) => takesCalls(store, node));
  let turn = 0;
  for (const key of cluster.usedKeys) {
    // Only some nodes may take writes.
    for (let attempts = 1; ; attempts++, turn++) {
      const result = await cluster.host.ask(removeMs, "remove", nodes[turn % nodes.length] ?? 0, key);
      if ("value" in result) break;
      if (attempts > nodes.length) throw new ClusterError(`${errorText(result.error, file)}; ${remedy}`);
    }
  }
}
