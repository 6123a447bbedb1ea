// raft.mts as a core. It has no sessions, so its clients must not repeat a request.
import { type CoreHost, coreStore, setting } from "faultline";
import { type Msg, type Op, Raft, type Saved } from "./raft.mts";

const bug = setting("bug", ["none", "read"]);

function start(host: CoreHost<Msg>) {
  const file = host.file<Saved>("state");
  const save = (state: Saved) => (file.replace([state]), file.syncNow());
  // A killed process may have missed its last sync.
  file.syncNow();
  return new Raft(host.id - 1, host.ids.length, { send: (to, msg) => host.send(to + 1, msg), save, load: () => file.read()[0] }, bug);
}

export default coreStore({
  nodes: 3,
  failoverMs: 300,
  readsAt: "leader",
  promises: ["linearizable-writes", "linearizable-reads", "durable", "raft"],
  except: { repeatedRequest: "it has no sessions" },
  core: {
    start,
    receive: (raft, message) => raft.receive(message),
    request: (raft, op: Op) => raft.submit(op),
    isLeader: (raft) => raft.role === "leader",
    observe: (raft) => ({ id: raft.id, term: raft.term, vote: raft.votedFor ?? undefined, isLeader: raft.role === "leader",
      commit: raft.commit, lastIndex: raft.last, termAt: (index: number) => raft.log[index]?.term }),
  },
  read: (client, key) => client.call({ op: "get", key }),
  write: (client, key, value) => client.call({ op: "put", key, value }),
  isNotDone: (error) => error.message === "not the leader",
});
