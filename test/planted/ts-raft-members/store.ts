/*
 * A correct Raft server whose five nodes change their voters all the time. Each failure of it is a false alarm, or a bug
 * to repair here. With `counter=FILE`, a run adds a line to that real file for each change of the voters.
 */

import { appendFileSync } from "node:fs";
import { type ObservedNode, type RaftState, setting, store } from "faultline";
import { fieldsFor } from "./client.ts";

const counter = setting("counter", "");
let last: { readonly term: number; readonly outgoing: string } | undefined;

/** Counts when the newest leader leaves a joint configuration, which it does only after that one is committed. */
function countChanges(nodes: readonly ObservedNode<RaftState>[]): true {
  for (const { state } of nodes) {
    if (!state.isLeader || state.term < (last?.term ?? 0)) continue;
    const now = { term: state.term, outgoing: String(state.outgoingVoters) };
    if (now.term === last?.term && last.outgoing !== "" && now.outgoing === "")
      appendFileSync(counter, `${last.outgoing} to ${state.voters}\n`);
    last = now;
  }
  return true;
}

export default store({
  nodes: 5,
  except: { failover: "a majority of the nodes need not be a majority of the voters" },
  ...(counter !== "" && { invariants: { "the changes of the voters are counted": countChanges } }),
  ...fieldsFor(`${import.meta.dirname}/server.ts`),
});
