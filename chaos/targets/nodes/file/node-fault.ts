/*
 * One change on one node. A fault of the plan becomes several: an isolation, for example, cuts each of its links.
 */
import type { Damage, LinkShape } from "./damages.ts";
import type { Node, NodesFile } from "./nodes-file.ts";

export interface NodeFault {
  readonly node: Node;
  readonly damage: Damage;
  /** For `cut`, the node whose packets it drops. For `delay`, the node to which its packets are late. */
  readonly peer?: Node;
  readonly shape?: LinkShape;
  /** For `jump-clock`. */
  readonly byMs?: number;
  /** For `copy` and `restore`: the name of the copy. It has only letters, digits and hyphens. */
  readonly copy?: string;
}

/** A nodes file during one run. */
export interface DrilledFile extends NodesFile {
  /** It tells this run's locks and copies from those of others, and has only letters and digits. */
  readonly runId: string;
}
