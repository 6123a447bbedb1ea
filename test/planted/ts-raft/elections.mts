// kv.mts or kv-lean.mts with the promise raft. It adds one byte to a real file for each term that has a leader.
import { appendFileSync } from "node:fs";
import { setting, store } from "faultline";
import overSockets from "./kv-lean.mts";
import overFetch from "./kv.mts";

const base = setting("client", ["fetch", "sockets"]) === "fetch" ? overFetch : overSockets;
const counter = setting("counter", "/dev/null");
const terms = new Set<number>();
export default store({
  ...base,
  promises: [...base.promises, "raft"],
  invariants: {
    "the elections are counted": (nodes) => {
      for (const { state } of nodes) {
        if (!state.isLeader || terms.has(state.term)) continue;
        terms.add(state.term);
        appendFileSync(counter, ".");
      }
      return true;
    },
  },
});
