/*
 * What a node with `inProcess` has needed, and the simulator's own process could not give it.
 */

/** The reason why a run is unknown. A budget or an endless loop is no such need. */
export interface UnmetNeed {
  readonly node: string;
  /**
   * "part": a part of Node that is not simulated. The others are missing on the node's machine. A "package" is not
   * installed, so a real process would miss it too.
   */
  readonly kind: "part" | "addon" | "program" | "file" | "package";
  /** Follows the name of the node, for example "loads a native addon (x.node) at server.ts:3:9". */
  readonly phrase: string;
  /** The run has failed, but not with the error of this absence. So an ordinary bug may be the cause. */
  readonly isUnproven?: true;
}
