/*
 * API v2 and the status page where no stock etcd is a reference: concurrency, backups, alarms and users of API v3.
 */
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { type RealCluster, RealMember, startCluster } from "../../../kit/real-members.ts";
import { ask, callV3, ctlV2, send, urlOf } from "./requests.ts";

let cluster: RealCluster;
let restored: RealMember | undefined;
let url = "";
beforeAll(async () => {
  cluster = await startCluster(1, ["--enable-v2", "--bcrypt-cost=4", "--unsafe-no-fsync"]);
  await cluster.ready();
  url = urlOf(cluster);
});
afterAll(async () => {
  await restored?.close();
  await cluster.close();
});

const many = (count: number, line: (number: number) => string) =>
  Promise.all(Array.from({ length: count }, (_none, number) => ask(url, line(number))));

async function page(query = "", login?: string): Promise<string> {
  const headers = { accept: "text/html", ...(login === undefined ? {} : { authorization: `Basic ${btoa(login)}` }) };
  const response = await fetch(`${url}/${query}`, { headers });
  return `${response.status} ${await response.text()}`;
}

test("of concurrent creations and swaps exactly one succeeds", async () => {
  for (const fields of ["value=a&prevExist=false", "value=b&prevValue=a"]) {
    const answers = await many(8, () => `PUT /keys/race/lock ${fields}`);
    expect(answers.filter(({ status }) => status !== 412).map(({ status }) => status < 300)).toEqual([true]);
  }
});

test("a name does not become both a file and a directory", async () => {
  const answers = await many(16, (number) => `PUT /keys/both/${number >> 1}${number % 2 ? "/child" : ""} value=1`);
  expect(answers.filter(({ status }) => status === 201)).toHaveLength(8);
});

test("concurrent in-order keys sort in the order of their writes", async () => {
  const indexes = (await many(8, () => "POST /keys/queue value=1")).map(({ node }) => node.modifiedIndex);
  const { node } = await ask(url, "GET /keys/queue?sorted=true");
  expect(node.nodes?.map(({ modifiedIndex }) => modifiedIndex)).toEqual(indexes.sort((a, b) => a - b));
});

test("a listing continues over several pages, and shows values of v3 clients", async () => {
  for (const key of ["a/first", "a0", "b"]) await ask(url, `PUT /keys/large/${key}`);
  for (const part of [1, 2, 3]) {
    const keys = Array.from({ length: 100 }, (_none, number) => btoa(`/_v2/large/a/${part}-${number}`));
    await callV3(url, "kv/txn", { success: keys.map((key) => ({ request_put: { key, value: btoa("plain") } })) });
  }
  const { node } = await ask(url, "GET /keys/large");
  expect(node.nodes?.map(({ key }) => key)).toEqual(["/large/a", "/large/a0", "/large/b"]);
  const below = (await ask(url, "GET /keys/large?recursive=true")).node.nodes?.[0]?.nodes;
  expect([below?.length, below?.[0]?.value]).toEqual([301, "plain"]);
});

test("a directory expires with its content, and a key whose TTL was removed stays", async () => {
  for (const line of ["kept ttl=0", "kept value=1", "session/a value=1"]) await ask(url, `PUT /keys/${line}`);
  const watch = await send(url, "GET /keys/session/a?wait=true");
  await ask(url, "PUT /keys/session dir=true&prevExist=true&ttl=0");
  expect(await watch.json()).toMatchObject({ action: "expire", node: { key: "/session", dir: true } });
  expect((await ask(url, "GET /keys/session/a")).status).toBe(404);
  expect((await ask(url, "GET /keys/kept")).status).toBe(200);
});

test("flannel's requests acquire, renew and watch the lease of a subnet", async () => {
  const subnets = "/keys/coreos.com/network/subnets";
  expect(await ask(url, `GET ${subnets}?quorum=true&recursive=true&sorted=false`)).toMatchObject({ errorCode: 100 });
  const lease = `value=${encodeURIComponent('{"PublicIP":"127.0.0.1"}')}&ttl=86400`;
  const { node } = await ask(url, `PUT ${subnets}/10.1.5.0-24?prevExist=false ${lease}`);
  const expected = { value: '{"PublicIP":"127.0.0.1"}', expiration: expect.stringMatching(/^\d{4}-.*Z$/) };
  const watch = await send(url, `GET ${subnets}?recursive=true&wait=true&waitIndex=${node.modifiedIndex + 1}`);
  expect(await ask(url, `PUT ${subnets}/10.1.5.0-24 ${lease}`)).toMatchObject({ node: expected });
  expect(await watch.json()).toMatchObject({ action: "set", node: expected });
  expect((await ask(url, `GET ${subnets}?quorum=true&recursive=true`)).node.nodes).toMatchObject([expected]);
});

test("a watch of a compacted index gets error 401 with the current index", async () => {
  const { modifiedIndex: index } = (await ask(url, "DELETE /keys/race/lock?prevValue=b")).node;
  await callV3(url, "kv/compaction", { revision: index, physical: true });
  expect(await ask(url, `GET /keys/race?wait=true&waitIndex=${index}`)).toMatchObject({ errorCode: 401, index });
});

test("with the alarm NOSPACE keys can be removed, and the page shows the alarm", async () => {
  await ask(url, "PUT /keys/full value=1");
  await callV3(url, "maintenance/alarm", { action: "ACTIVATE", alarm: "NOSPACE", memberID: 1 });
  expect(await ask(url, "PUT /keys/full value=2")).toMatchObject({ cause: expect.stringContaining("space exceeded") });
  expect((await ask(url, "DELETE /keys/full?prevValue=1")).status).toBe(200);
  expect(await page()).toContain("Alarm NOSPACE");
  await callV3(url, "maintenance/alarm", { action: "DEACTIVATE", alarm: "NOSPACE", memberID: 1 });
});

test("a body that is no form, an invalid key and a form of a foreign page are refused", async () => {
  expect(await ask(url, 'PUT /keys/kept {"value":2}')).toMatchObject({ errorCode: 210 });
  for (const key of ["/%ff", "/a/%00", "/a".repeat(61)]) {
    expect(await ask(url, `PUT /keys${key}`)).toMatchObject({ errorCode: 209 });
  }
  expect((await ask(url, `PUT /keys${"/a".repeat(60)} dir=true&ttl=900`)).status).toBe(201);
  expect((await fetch(`${url}/v2/keys/queue`, { method: "POST", headers: { origin: "null" } })).status).toBe(403);
});

test("a browser sees leader and space by prefix, with names of keys as text", async () => {
  await callV3(url, "kv/put", { key: btoa("/<b>/x") });
  const text = await page();
  expect(text).toContain("<dt>Leader</dt><dd>m1</dd>");
  expect(text).toContain("<code>/_v2/large/</code></a></td><td>305</td>");
  expect(text + (await page("?prefix=/<b>/"))).not.toContain("<b>");
  expect((await fetch(url)).status).toBe(404);
});

test("the backup of a running member starts, and its keys still expire", async () => {
  const copy = join(cluster.directory, "backup");
  const backup = () => ctlV2("backup", "--data-dir", join(cluster.directory, "m1"), "--backup-dir", copy);
  const { node } = await ask(url, "PUT /keys/short ttl=1");
  expect(await backup()).toMatchObject({ code: 0 });
  expect(await backup()).toMatchObject({ code: 1, stderr: expect.stringContaining("exists already") });
  await ask(url, "PUT /keys/kept value=later");
  await cluster.members[0]?.close();
  const args = [...(cluster.members[0]?.args ?? []), "--data-dir", copy, "--force-new-cluster"];
  restored = new RealMember({ name: "m1", args, logFile: `${copy}.log` });
  restored.start();
  await restored.logged("ready to serve client requests");
  expect((await ask(url, "GET /keys/kept")).node.value).toBe("1");
  expect((await ask(url, "GET /keys/race/lock")).status).toBe(404);
  const next = await ask(url, `GET /keys/short?wait=true&waitIndex=${node.modifiedIndex + 1}`);
  expect(next).toMatchObject({ action: "expire" });
});

describe("with authentication", () => {
  beforeAll(async () => {
    for (const key of ["team/app/a", "secret/a"]) await ask(url, `PUT /keys/${key} value=1`);
    for (const name of ["root", "app"]) {
      await callV3(url, "auth/user/add", { name, password: "p:w" });
      await callV3(url, "auth/role/add", { name });
      await callV3(url, "auth/user/grant", { user: name, role: name });
    }
    for (const [key = "", end = ""] of [["/_v2/team/app/", "/_v2/team/app0"], ["/_v2/large"], ["/_v2/large/"]]) {
      const perm = { permType: "READWRITE", key: btoa(key), range_end: btoa(end) };
      await callV3(url, "auth/role/grant", { name: "app", perm });
    }
    await callV3(url, "auth/enable");
  });

  test.each([undefined, "root:wrong", "other:p:w"])("the login %s reaches nothing", async (login) => {
    for (const path of ["keys/secret/a", "keys/secret?wait=true", "members", "machines", "stats/self", "stats/store"]) {
      expect((await ask(url, `GET /${path}`, login)).status, path).toBe(401);
    }
    expect(await page("", login)).toMatch(/^401 (?!.*m1)/s);
  });

  test("a user reaches only the keys of their permissions", async () => {
    const watch = await send(url, "GET /keys/team/app?wait=true&recursive=true", "app:p:w");
    expect(await ctlV2("-C", url, "-u", "app:p:w", "set", "/team/app/b/c", "2")).toMatchObject({ code: 0 });
    expect(await watch.json()).toMatchObject({ node: { key: "/team/app/b/c" } });
    for (const line of [
      ...["GET /keys/secret/a", "GET /keys", "GET /keys/secret?wait=true", "PUT /keys/secret/a prevValue=x"],
      ...["DELETE /keys/team?recursive=true", "GET /keys/team/app/..%2F..%2Fsecret/a", "DELETE /members/1"],
      "PUT /keys/large dir=true&prevExist=true&ttl=0",
    ]) {
      expect((await ask(url, line, "app:p:w")).status, line).toBe(401);
    }
  });

  test("the page shows only the space of keys that the user may read", async () => {
    expect(await page("", "root:p:w")).toContain("/_v2/secret/");
    expect(await page("", "app:p:w")).toMatch(/^200 (?!.*secret).*You may not read/s);
    expect(await page("?prefix=/_v2/team/app/", "app:p:w")).toContain("<code>/_v2/team/app/a</code>");
  });

  test("a v3 client needs permission for a whole directory to give it a TTL", async () => {
    const { token } = JSON.parse(await callV3(url, "auth/authenticate", { name: "app", password: "p:w" }));
    const record = '{"action":"set","ttlSeconds":1,"expiresMs":1}';
    const putOf = (key: string, value: string) => ({ request_put: { key: btoa(`/_v2/${key}`), value: btoa(value) } });
    const write = async (...success: readonly object[]) => {
      const request = { method: "POST", headers: { authorization: token }, body: JSON.stringify({ success }) };
      return (await fetch(`${url}/v3/kv/txn`, request)).status;
    };
    await ask(url, "PUT /keys/large/kept value=1", "root:p:w");
    expect(await write(putOf("large/", record))).toBe(403);
    // Neither another spelling nor an expired file of the same name takes the directory along.
    const escaped = record.replace("expires", "\\u0065xpires");
    expect(await write(putOf("large/", escaped), putOf("large", record))).toBe(200);
    for (const name of ["first", "second"]) {
      expect(await write(putOf(`team/app/${name}/`, record))).toBe(200);
      await expect.poll(async () => (await ask(url, `GET /keys/team/app/${name}`, "root:p:w")).status).toBe(404);
    }
    expect((await ask(url, "GET /keys/large/kept", "root:p:w")).status).toBe(200);
  });

  test("a changed password ends a remembered login", async () => {
    const { token } = JSON.parse(await callV3(url, "auth/authenticate", { name: "root", password: "p:w" }));
    await callV3(url, "auth/user/changepw", { name: "app", password: "new" }, token);
    expect((await ask(url, "GET /keys/team/app", "app:p:w")).status).toBe(401);
    expect((await ask(url, "GET /keys/team/app", "app:new")).status).toBe(200);
  });
});
