/*
 * API v2 on three members: clients of different members, changes of members, and the loss of the leader.
 */
import { afterAll, beforeAll, expect, test, vi } from "vitest";
import { freePorts } from "../../../../chaos/cluster/link/free-ports.ts";
import { type RealCluster, startCluster } from "../../../kit/real-members.ts";
import { ask, ctlV2, urlOf } from "./requests.ts";

let cluster: RealCluster;
let urls: readonly string[] = [];
beforeAll(async () => {
  cluster = await startCluster(3, ["--enable-v2", "--strict-reconfig-check=false"]);
  await cluster.ready();
  urls = [0, 1, 2].map((position) => urlOf(cluster, position));
});
afterAll(() => cluster.close());

const ctl = (...args: string[]) => ctlV2("-C", urls.join(","), ...args);

test("clients of all members lose no increment, and their in-order keys ascend", async () => {
  await ctl("set", "/counter", "0");
  const client = async (url: string): Promise<void> => {
    for (let done = 0; done < 15;) {
      const { value, modifiedIndex } = (await ask(url, "GET /keys/counter")).node ?? { modifiedIndex: 1 };
      const { status } = await ask(url, `PUT /keys/counter value=${Number(value) + 1}&prevIndex=${modifiedIndex}`);
      if (status === 200) done++;
    }
    for (let done = 0; done < 30; done++) expect((await ask(url, "POST /keys/queue")).status).toBe(201);
  };
  await Promise.all([...urls, ...urls].map(client));
  expect((await ctl("get", "-q", "/counter")).stdout).toBe("90\n");
  const { nodes = [] } = (await ask(urlOf(cluster), "GET /keys/queue?quorum=true&sorted=true")).node;
  expect(nodes).toHaveLength(180);
  expect(nodes).toEqual(nodes.toSorted((a, b) => a.modifiedIndex - b.modifiedIndex));
});

test("a member is added, updated and removed", async () => {
  const [first = "", second = ""] = (await freePorts(2)).map((port) => `http://127.0.0.1:${port}`);
  const { stdout } = await ctl("member", "add", "m4", first);
  expect(stdout).toContain(`m4=${first}`);
  const id = /ID (\w+)/.exec(stdout)?.[1] ?? "";
  expect((await ask(urlOf(cluster), `POST /members {"peerURLs":["${first}"]}`)).status).toBe(409);
  await ctl("member", "update", id, second);
  expect((await ctl("member", "list")).stdout).toContain(`${id}[unstarted]: peerURLs=${second}\n`);
  expect((await ctl("member", "remove", id)).stdout).toBe(`Removed member ${id} from cluster\n`);
  expect((await ask(urlOf(cluster), `DELETE /members/${id}`)).status).toBe(410);
});

test("only the leader has statistics of followers, and a key expires after its death", async () => {
  const stats = await Promise.all(urls.map((url) => ask(url, "GET /stats/leader")));
  expect(stats.map(({ status }) => status).sort()).toEqual([200, 403, 403]);
  expect(JSON.stringify(stats).match(/"success":[1-9]/g)).toHaveLength(2);
  expect((await ctl("set", "/short", "1", "--ttl", "2")).code).toBe(0);
  await cluster.members[stats.findIndex(({ status }) => status === 200)]?.close();
  await vi.waitUntil(async () => (await ctl("get", "-q", "/short")).stderr.includes("Key not found"), 240_000);
  expect(await ctl("cluster-health")).toMatchObject({ code: 5, stdout: expect.stringContaining("is degraded") });
});
