/*
 * kine on SQLite. It needs cgo, so it runs natively. The calls are the transactions that Kubernetes sends.
 */
import { Etcd3 } from "etcd3";
import { store } from "faultline";

const noRetries = Object.assign(Object.create(null), { execute: (call: () => unknown) => call() });
const pathOf = (key: string) => Buffer.from(`/registry/${key}`);
const newest = async ({ kv }: Etcd3, key: string) => (await kv.range({ key: pathOf(key) })).kvs[0];

export default store({
  nodes: 1,
  ports: ["grpc"],
  promises: ["linearizable-writes", "linearizable-reads", "durable"],
  except: { powerLoss: "kine documents that a power loss can undo its last writes" },
  go: { kine: "github.com/k3s-io/kine@v0.17.6" },
  start: ({ host, ports }) => ["kine", "--listen-address", `${host}:${ports.grpc}`, "--metrics-bind-address", "0"],

  connect: ({ host, ports }) =>
    new Etcd3({ hosts: `${host}:${ports.grpc}`, faultHandling: { host: () => noRetries, global: noRetries } }),
  close: (client) => client.close(),

  read: async (client, key) => (await newest(client, key))?.value.toString(),
  async compareAndSet(client, name, expected, value) {
    const [key, found] = [pathOf(name), await newest(client, name)];
    if (found?.value.toString() !== expected) return false;
    const { succeeded } = await client.kv.txn({
      compare: [{ key, target: "Mod", result: "Equal", mod_revision: found?.mod_revision ?? 0 }],
      success: [{ request_put: { key, value: Buffer.from(value) } }],
      failure: found === undefined ? [] : [{ request_range: { key } }],
    });
    return succeeded;
  },
});
