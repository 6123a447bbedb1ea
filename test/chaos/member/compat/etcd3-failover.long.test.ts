/*
 * The npm client etcd3 with three Faultline members, whose leader is killed.
 */
import { Etcd3 } from "etcd3";
import { expect, onTestFinished, test } from "vitest";
import { startCluster } from "../../../kit/real-members.ts";
import { waitUntil } from "../../../kit/wait-until.ts";

test("a client continues with another member when the leader is killed", async () => {
  const cluster = await startCluster(3);
  onTestFinished(() => cluster.close());
  await cluster.ready();
  const client = new Etcd3({ hosts: cluster.clientPorts.map((port) => `http://127.0.0.1:${port}`) });
  onTestFinished(() => client.close());
  // A put fails while the members elect a leader.
  const putWhenServed = (key: string): Promise<void> => {
    let failure: unknown;
    const isPut = async (): Promise<boolean> => {
      try {
        await client.put(key).value("1");
        return true;
      } catch (error) {
        failure = error;
        return false;
      }
    };
    return waitUntil(isPut, () => `the put of ${key}: ${failure}`);
  };

  await putWhenServed("before");
  const status = await client.maintenance.status();
  const leader = (await client.cluster.memberList({})).members.find(({ ID }) => ID === status.leader);
  const member = cluster.members.find(({ name }) => name === leader?.name);
  expect(await member?.end("SIGKILL")).toMatchObject({ signal: "SIGKILL" });
  await putWhenServed("after");
  expect(await client.getAll().keys()).toEqual(["after", "before"]);
  member?.start();
  await member?.logged("serving client traffic insecurely", 2);
});
