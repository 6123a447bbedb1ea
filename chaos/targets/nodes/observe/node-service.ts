/*
 * What the faults on an operator's nodes need to know about the server. nodes.ts answers for etcd's API, and store-nodes.ts
 * for a store file.
 */
import type { ProcessState } from "../../../cluster/process/supervisor.ts";
import type { Cluster } from "../../../drill/members/cluster.ts";
import type { Aftermath, ForeignNodes } from "../../../drill/target.ts";
import type { ClusterTests } from "../cluster-state/cluster-tests.ts";
import type { NodeControl } from "../control/node-control.ts";
import type { DrilledFile } from "../file/node-fault.ts";
import type { Node } from "../file/nodes-file.ts";

/** Whether the node answers a certain request in time. It never rejects. */
type Probe = (node: Node, timeoutMs: number) => Promise<boolean>;

export interface NodeService {
  readonly cluster: Pick<Cluster, "leader" | "candidates" | "status">;
  /** Absent: the nodes lack etcd's API. */
  readonly tests?: ClusterTests;
  /** The request that needs the least from its process. */
  readonly isAlive: Probe;
  /** The process answers that request also without its peers. */
  readonly answersAlone: boolean;
  /** Why the node has refused the drill's user in its last call. Undefined if that call has ended otherwise. */
  denialAt?(node: Node): string | undefined;
  /** A read of a client. */
  readonly serves: Probe;
  /** Such a read is linearizable. */
  readonly readsNeedMajority: boolean;
  /** A majority serves while the other nodes are away. */
  readonly needsOnlyMajority: boolean;
  /** The usual time of an election. */
  readonly failoverMs: number;
  /** Moves the leadership from one of these nodes to the first other one, and returns its name. @throws ClusterError */
  moveLeadership?(among: readonly Node[]): Promise<string>;
}

/** The nodes during one run. */
export interface Nodes {
  readonly file: DrilledFile;
  readonly control: NodeControl;
  readonly service: NodeService;
}

export interface OpenNodes {
  readonly foreign: ForeignNodes;
  /** As the clients meet it: a node may return before its repair. */
  stateOf(name: string): ProcessState;
  /** The clients of the service must still be open. */
  close(): Promise<Required<Omit<Aftermath, "otherRevisions">>>;
}
