/*
 * Three agents of Serf, which gossip over UDP. Serf stores nothing, so the only condition is that they form one cluster.
 */
import { once } from "node:events";
import { connect } from "node:net";
import { text } from "node:stream/consumers";
import { store } from "faultline";

/** In MessagePack, for maps with short texts and small numbers. */
const packed = (map: { readonly [key: string]: string | number }): Buffer => {
  const pack = (value: string | number) =>
    typeof value === "number" ? [value] : [0xa0 + value.length, ...Buffer.from(value)];
  return Buffer.from([0x80 + Object.keys(map).length, ...Object.entries(map).flat().flatMap(pack)]);
};

/** Asks the agent for its members. A last, unknown command makes it close the connection. */
async function aliveAt(host: string, port: number): Promise<number> {
  const socket = connect(port, host);
  await once(socket, "connect");
  const requests = [
    { Command: "handshake", Seq: 0 },
    { Version: 1 },
    { Command: "members", Seq: 1 },
    { Command: "end", Seq: 2 },
  ] as const;
  socket.write(Buffer.concat(requests.map(packed)));
  return (await text(socket)).split("alive").length - 1;
}

export default store({
  nodes: 3,
  ports: ["rpc", "gossip"],
  promises: [],
  failoverMs: 4_000,
  version: ["serf", "version"],
  install: "apt-get install serf",
  start: ({ name, host, ports }, nodes) => [
    ...["serf", "agent", `-node=${name}`, `-bind=${host}:${ports.gossip}`, `-rpc-addr=${host}:${ports.rpc}`],
    ...nodes.filter((node) => node.name !== name).map((node) => `-retry-join=${node.host}:${node.ports.gossip}`),
    "-retry-interval=1s",
  ],

  connect: ({ host, ports }) => ({ alive: () => aliveAt(host, ports.rpc) }),
  isReady: async (agent, _node, nodes) => (await agent.alive()) === nodes.length,
  afterHealing: { allAlive: async (agent, _node, nodes) => (await agent.alive()) === nodes.length },
});
