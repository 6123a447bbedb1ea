/*
 * Warms up each ZooKeeper server with sessions and requests. On an emulated processor, a new JVM
 * loads and compiles its classes for so long that the first clients of a drill time out.
 */
import { once } from "node:events";
import { networkInterfaces } from "node:os";
import { promisify } from "node:util";
import zookeeper from "node-zookeeper-client";

if (networkInterfaces().bridge?.[0].address !== "10.0.0.254") throw new Error("start this script with lab.sh run");

const rounds = 20;
const keysPerSession = 20;

async function useSession(machine) {
  const client = zookeeper.createClient(`10.0.0.${machine}:2181`, { sessionTimeout: 60_000 });
  client.connect();
  await once(client, "connected");
  const call = (name, ...args) => promisify(client[name]).call(client, ...args);
  const useKey = async (_, number) => {
    const path = `/warm-${machine}-${number}`;
    await call("create", path, Buffer.from("a"));
    await call("setData", path, Buffer.from("b"));
    await call("getData", path);
    await call("remove", path);
  };
  await Promise.all(Array.from({ length: keysPerSession }, useKey));
  client.close();
}

for (let round = 1; round <= rounds; round++) await Promise.all([1, 2, 3].map(useSession));
