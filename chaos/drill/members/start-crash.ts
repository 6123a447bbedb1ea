/*
 * A bug of a store's server that ends a node before its cluster serves.
 */
import type { End } from "../../../scenarios/run/process-ends.ts";
import { ClusterError } from "../../cluster/cluster-error.ts";

/** Unlike other failures of a start, it makes its run violated. */
export class StartCrash extends ClusterError {
  readonly node: string;
  readonly end: End;

  constructor(message: string, node: string, end: End) {
    super(message);
    this.node = node;
    this.end = end;
  }
}
