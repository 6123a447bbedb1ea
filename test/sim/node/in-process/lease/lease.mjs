import { connect } from "node:net";
import { json } from "node:stream/consumers";
import { setting, store } from "faultline";

const mode = setting("mode", "correct");
const shows = setting("shows", ["lease", "raft"]);
const call = ({ host, ports }, ...request) => json(connect(ports.all, host).end(JSON.stringify(request)));

let newest = 0;
const invariants = {
  "one node holds the lease"(nodes) {
    const holders = nodes.filter(({ state }) => state.holds).map(({ name }) => name);
    return holders.length <= 1 || `${holders.join(" and ")} hold it`;
  },
  "the epoch never falls"(nodes) {
    const { epoch } = nodes.find(({ name }) => name === "n1")?.state ?? {};
    // The node reads its file when its socket is bound.
    if (!epoch) return true;
    const before = newest;
    newest = epoch;
    return epoch >= before;
  },
};
const wrong = {
  "bad-invariant": { invariants: { typo: (nodes) => nodes[0].stat.holds } },
  misspelt: { invariants: { typo: (nodes) => nodes.every(({ state }) => !state.holsd) } },
  changes: { invariants: { typo: (nodes) => nodes.every(({ state }) => delete state.holds) } },
  "changes-later": { invariants: { typo: (nodes) => nodes.every(({ state, starts }) => starts === 1 || !delete state.epoch) } },
  "misspelt-later": { invariants: { typo: (nodes) => nodes.every(({ state, starts }) => starts === 1 || !state.epohc) } },
  "no-result": { invariants: { typo() {} } },
  "no-raft": { promises: ["raft"] },
  unobserved: { invariants: undefined },
};

export default store({
  inProcess: true,
  nodes: { arbiter: 1, worker: 2 },
  clientsAt: ["arbiter"],
  ports: ["all"],
  promises: [],
  invariants,
  failoverMs: 100,
  except: { failingDisk: "it handles no error", clockJump: "it needs no wall clock" },
  start: (node, [first]) => ["node", `${import.meta.dirname}/server.mjs`, mode, shows, node.directory, node.host, node.ports.all, first.host],
  connect: (node) => node,
  read: (node, key) => call(node, key),
  write: (node, key, value) => call(node, key, value),
  ...(shows === "raft" && { promises: ["raft"], invariants: undefined }),
  ...wrong[mode],
});
