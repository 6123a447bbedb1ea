/*
 * An operator's nodes of a store without etcd's API. The store's file supplies only the client: the drill never prepares,
 * starts or sets up such nodes.
 */
import { assert } from "../../../core/index.ts";
import { withPlainData } from "../../../scenarios/targets/store/data-limits.ts";
import { identityAt, takesCalls } from "../../../scenarios/targets/store/facts.ts";
import type { StoreNodes } from "../../../scenarios/targets/store/store.ts";
import { errorText } from "../../../scenarios/targets/store/store-error.ts";
import { storeFitting } from "../../../scenarios/targets/store/store-fitting.ts";
import { trialOf } from "../../../scenarios/targets/store/trial/trial.ts";
import { ClusterError, OptionError } from "../../cluster/cluster-error.ts";
import type { ClusterOptions } from "../../drill/members/cluster-options.ts";
import { type Aftermath, type OpenTarget, type Target, tellRemains } from "../../drill/target.ts";
import { seededRandom } from "../../member/random.ts";
import { type LoadedStore, StoreCluster } from "../store/store-cluster.ts";
import { NodeControl } from "./control/node-control.ts";
import { lockOnThisMachine } from "./drill-lock.ts";
import type { DrilledFile } from "./file/node-fault.ts";
import { addressOf, type NodesFile } from "./file/nodes-file.ts";
import { nodesTarget, withinQuorum, withRunId } from "./nodes.ts";
import { failoverLimitOf } from "./observe/health.ts";
import type { NodeService } from "./observe/node-service.ts";
import { openNodes } from "./open-nodes.ts";
import { checkNodes } from "./preflight.ts";

const removeMs = 10_000;

/** @throws OptionError */
export function storeNodesTarget(file: NodesFile, given: LoadedStore): Target {
  const store = { ...given, nodes: file.nodes.length, has: given.has.filter((name) => name !== "setUp") };
  const nodes = addressesOf(file, store);
  const target = nodesTarget(file);
  const fitting = storeFitting(target.name, withPlainData(store), seededRandom);
  return {
    ...target,
    trial: trialOf(store, seededRandom),
    ...fitting,
    fit: (plan) => withinQuorum(file, fitting.fit(plan)),
    preflight: async (plans) => (await checkNodes(file, plans)).join(", "),
    tested: async () => ({ program: target.name, store: store.file.name, flags: [] }),
    open: (options) => open(withRunId(file), store, nodes, options),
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
    const { host, port } = addressOf({ endpoint });
    return { name, ...identityAt(store, position), host, ports: { ...ports, [names[0]]: port }, directory: "" };
  });
  assert(first !== undefined, "a nodes file has a node");
  return [first, ...others];
}

async function open(
  file: DrilledFile,
  store: LoadedStore,
  addresses: StoreNodes,
  options: ClusterOptions,
): Promise<OpenTarget> {
  // The baseline run precedes the preflight.
  await checkNodes(file, []);
  const unlock = await lockOnThisMachine(file);
  const prefix = `faultline-drill-${file.runId}-`;
  const control = new NodeControl(file, options.directory);
  const members = { names: addresses.map(({ name }) => name) };
  const cluster = new StoreCluster(store, { members, nodes: addresses, prefix }, options);
  const release = (): Promise<void> => cluster.close().finally(unlock);
  try {
    await cluster.load();
    const late = await cluster.untilReady();
    if (late !== undefined)
      throw new ClusterError(`${late.problem}; a drill begins only when each node of ${file.path} serves`);
    const service = serviceOf(file, cluster);
    const nodes = await openNodes({ file, control, service }, options);
    cluster.stateOf = nodes.stateOf;
    const close = async (): Promise<Aftermath> => {
      const { cluster: state, ...found } = await nodes.close();
      const failure = await cluster.failureOfFile();
      const reason = failure === undefined ? await clean(cluster, store) : `${store.file.name} has failed`;
      const notes =
        reason === undefined ? state.notes : [...state.notes, `${reason}; delete the keys that begin with ${prefix}`];
      if (failure === undefined) return { ...found, cluster: { ...state, notes } };
      tellRemains({ ...state, notes });
      throw failure;
    };
    return {
      cluster,
      foreign: nodes.foreign,
      failoverLimit: failoverLimitOf(file, service),
      close: () => close().finally(release),
    };
  } catch (error) {
    await release();
    throw error;
  }
}

const serviceOf = ({ nodes }: NodesFile, cluster: StoreCluster): NodeService => ({
  cluster,
  // A store may answer reads without a majority, so no answer shows that a cut has failed.
  readsNeedMajority: false,
  answersAlone: false,
  needsOnlyMajority: cluster.failover.needsOnlyMajority,
  failoverMs: cluster.failover.failoverMs,
  isAlive: async (node, timeoutMs) => (await cluster.leads(nodes.indexOf(node), timeoutMs)) !== undefined,
  serves: (node, timeoutMs) => cluster.serves(nodes.indexOf(node), timeoutMs),
});

/** Deletes the drill's keys. Returns why some remain. */
async function clean(cluster: StoreCluster, store: LoadedStore): Promise<string | undefined> {
  const { has, file } = store;
  if (!has.includes("remove")) return `${file.name} has no remove`;
  const nodes = [...cluster.names.keys()].filter((node) => takesCalls(store, node));
  let turn = 0;
  for (const key of cluster.usedKeys) {
    // Only some nodes may take writes.
    for (let attempts = 1; ; attempts++, turn++) {
      const result = await cluster.host.ask(removeMs, "remove", nodes[turn % nodes.length] ?? 0, key);
      if ("value" in result) break;
      if (attempts > nodes.length) return errorText(result.error, file);
    }
  }
  return undefined;
}
