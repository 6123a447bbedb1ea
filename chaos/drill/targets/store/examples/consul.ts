/*
 * Three Consul servers. With `reads=stale` the file still claims linearizable reads, which Consul documents only for
 * `consistent` ones.
 */
import { execFileSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import Consul from "consul";
import { setting, store } from "faultline";

const reads = setting("reads", ["consistent", "stale", "default"]);

/** The ports that all servers would share. Consul 1.14 has added `grpc_tls`, and older releases refuse that key. */
function unusedPorts() {
  const [, major, minor] = /v(\d+)\.(\d+)/.exec(execFileSync("consul", ["version"], { encoding: "utf8" })) ?? [];
  return { serf_wan: -1, dns: -1, grpc: -1, ...((Number(major) > 1 || Number(minor) >= 14) && { grpc_tls: -1 }) };
}

export default store({
  nodes: 3,
  ports: ["http", "server", "gossip"],
  promises: ["linearizable-writes", "linearizable-reads", "durable"],
  failoverMs: 2_500,
  limits: { startMs: 30_000 },
  version: ["consul", "version"],
  install: "micromamba install -c conda-forge consul",

  prepare({ name, host, ports, directory }, nodes) {
    const config = {
      ...{ server: true, node_name: name, data_dir: directory, bind_addr: host, client_addr: host },
      ports: { http: ports.http, server: ports.server, serf_lan: ports.gossip, ...unusedPorts() },
      bootstrap_expect: nodes.length,
      retry_join: nodes.map((node) => `${node.host}:${node.ports.gossip}`),
      retry_interval: "1s",
      performance: { raft_multiplier: 1 },
      disable_update_check: true,
    };
    writeFileSync(`${directory}/config.json`, JSON.stringify(config));
  },
  start: ({ directory }) => ["consul", "agent", "-config-file", `${directory}/config.json`],

  connect: ({ host, ports }) => new Consul({ host, port: ports.http }),
  close: (consul) => consul.destroy(),
  isLeader: async (consul, { host, ports }) => (await consul.status.leader()) === `${host}:${ports.server}`,

  read: async (consul, key) => (await consul.kv.get({ key, [reads]: true }))?.Value,
  write: (consul, key, value) => consul.kv.set(key, value),
  async compareAndSet(consul, key, expected, value) {
    const request = { key, consistent: true };
    const found = await consul.kv.get(request);
    // No value is written twice, so after any change the key no longer has the expected one.
    if (found?.Value !== expected) return false;
    // This client returns undefined for Consul's answer `false`.
    return (await consul.kv.set({ key, value, cas: found?.ModifyIndex ?? 0 })) === true;
  },
  remove: (consul, key) => consul.kv.del(key),
  isNotDone: ({ code }) => code === "ECONNREFUSED",
});
