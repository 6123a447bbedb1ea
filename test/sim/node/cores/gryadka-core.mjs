// The CASPaxos proposer of the package gryadka as a core. Its acceptors are scripts for Redis, so this file has its own.
import { coreStore } from "faultline";
import { Cache } from "gryadka/src/Cache.js";
import { Proposer } from "gryadka/src/Proposer.js";
import { Tick } from "gryadka/src/Tick.js";

function start(host) {
  const log = host.file("slots");
  const slots = new Map(log.read().map((slot) => [slot.key, slot]));
  const waiting = new Map();

  /** Returns what the proposer expects of an acceptor, with its tick as text. */
  function vote({ type, key, tick, value }) {
    const slot = slots.get(key) ?? { key, promised: "0,0,0", accepted: "0,0,0", value: null };
    const order = Tick.parse(tick).compareTo(Tick.parse(slot.promised));
    if (order < 0 || (order === 0 && type === "prepare")) return { isConflict: true, tick: slot.promised };
    slots.set(key, { ...slot, promised: tick, ...(type === "accept" && { accepted: tick, value }) });
    log.append(slots.get(key));
    return type === "accept" ? { isOk: true, tick } : { isPrepared: true, tick: slot.accepted, value: slot.value };
  }

  function acceptorOf(to) {
    const ask = (question) =>
      new Promise((resolve) => {
        const id = host.random();
        const answer = (msg) => waiting.delete(id) && resolve({ acceptor: {}, msg });
        waiting.set(id, answer);
        host.send(to, { ...question, id });
        host.after(100, () => answer({ isError: true }));
      });
    return {
      prepare: (key, tick) => ask({ type: "prepare", key, tick: tick.stringify() }),
      accept: (key, tick, value) => ask({ type: "accept", key, tick: tick.stringify(), value }),
    };
  }

  const proposer = new Proposer(new Cache(host.id), host.ids.map(acceptorOf), { read: 2, write: 2 });
  return {
    receive({ type, id, ...fields }, from) {
      if (type === "vote") return waiting.get(id)?.({ ...fields, tick: Tick.parse(fields.tick) });
      const answer = vote({ type, ...fields });
      log.sync(() => host.send(from, { type: "vote", id, ...answer }));
    },
    /** A proposer that another one has overtaken succeeds at its second attempt. */
    async request({ key, value }) {
      const change = (old) => [value ?? old, null];
      const attempt = () => proposer.changeQuery(key, change, (state) => state);
      let { status, details } = await attempt();
      for (let turn = 0; turn < 2 && (status === "NO" || (status !== "OK" && value === undefined)); turn++)
        ({ status, details } = await attempt());
      if (status !== "OK") throw new Error(status);
      return details;
    },
  };
}

export default coreStore({
  nodes: 3,
  failoverMs: 200,
  promises: ["linearizable-writes", "linearizable-reads", "durable"],
  except: { repeatedRequest: "it has no sessions" },
  core: {
    start,
    receive: (node, message, from) => node.receive(message, from),
    request: (node, request) => node.request(request),
  },
  read: (client, key) => client.call({ key }),
  write: (client, key, value) => client.call({ key, value }),
  isNotDone: (error) => error.message === "NO",
});
