/*
 * The store file of server.c. It has no `close`, so a client leaves only because of the fault `dropClient`.
 */
import { once } from "node:events";
import { connect } from "node:net";
import { createInterface } from "node:readline";
import { setting, store } from "faultline";

const [program, habit] = [setting("program", ""), setting("habit", "none")];

export default store({
  nodes: 1,
  ports: ["client"],
  failoverMs: 100,
  promises: ["linearizable-writes", "linearizable-reads", "durable"],
  except: { powerLoss: "it never syncs", ...(habit !== "tears-log" && { failingDisk: "it ignores errors" }) },
  limits: { descriptors: 45 },
  start: ({ directory, host, ports }) => [program, habit, directory, host, ports.client],
  async connect({ host, ports }) {
    const socket = connect(ports.client, host);
    await once(socket, "connect");
    const lines = createInterface({ input: socket })[Symbol.asyncIterator]();
    return async (request) => {
      socket.write(`${request}\n`);
      const { done, value } = await lines.next();
      if (done) throw new Error("the connection has ended");
      return value;
    };
  },
  read: async (ask, key) => (await ask(key)) || undefined,
  write: (ask, key, value) => ask(`${key} ${value}`),
});
