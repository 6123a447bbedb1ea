/*
 * Sends the same requests of API v2 to a member and to a stock etcd, and compares the answers byte for byte.
 */
import { spawnSync } from "node:child_process";
import * as fc from "fast-check";
import { afterAll, beforeAll, describe, expect, test, vi } from "vitest";
import { type RealCluster, startCluster } from "../../../kit/real-members.ts";
import { stockEtcd, whyNoStockEtcd } from "../../cluster/stock-etcd.ts";
import { alignIndex, ctlV2, send, urlOf } from "./requests.ts";

let clusters: readonly RealCluster[] = [];

/** Replaces what depends on the clock. */
const timeless = (text: string): string => text.replace(/"expiration":"[^"]*"(,"ttl":-?\d+)?/g, '"expires"');

async function textOf(response: Response): Promise<string> {
  const headers = ["x-etcd-index", "content-type", "allow"].map((name) => response.headers.get(name));
  return `${response.status} ${headers.join(" ")} ${timeless(await response.text())}`;
}

async function expectSame(what: string, run: (url: string) => Promise<unknown>): Promise<void> {
  const [ours, theirs] = await Promise.all(clusters.map((cluster) => run(urlOf(cluster))));
  expect.soft(ours, what).toEqual(theirs);
}

async function expectSameAnswers(lines: readonly string[]): Promise<void> {
  for (const line of lines) await expectSame(line, async (url) => textOf(await send(url, line)));
}

/** Reads a stream of changes up to the one that contains the text. */
async function changesUntil(response: Response, last: string): Promise<readonly string[]> {
  let text = "";
  for await (const piece of response.body ?? []) {
    text += Buffer.from(piece).toString();
    if (text.includes(last) && text.endsWith("\n")) break;
  }
  return timeless(text).split("\n");
}

const generatedRequest = fc
  .tuple(
    fc.array(fc.constantFrom("a", "a", "a-b", "_c"), { minLength: 1, maxLength: 3 }),
    fc.constantFrom(
      ...["GET sorted=true", "GET sorted=true&recursive=true&quorum=true", "POST value=1", "POST dir=true"],
      ...["PUT value=1", "PUT value=2&ttl=9000", "PUT dir=true", "PUT dir=true&prevExist=false"],
      ...["PUT value=1&prevExist=false", "PUT value=2&prevExist=true", "PUT value=2&prevValue=1"],
      ...["PUT refresh=true&ttl=9000", "PUT refresh=true&ttl=9000&prevValue=1", "PUT value=1&prevValue=2&prevIndex=3"],
      ...["DELETE ", "DELETE dir=true", "DELETE recursive=true", "DELETE recursive=true", "DELETE prevValue=1"],
    ),
  )
  .map(([names, request]) => request.replace(" ", ` /keys/g/${names.join("/")}?`));

describe.skipIf(whyNoStockEtcd !== undefined)(`API v2 and a stock etcd ${whyNoStockEtcd ?? ""}`, () => {
  beforeAll(async () => {
    const stock = { etcd: stockEtcd.binary };
    clusters = [await startCluster(1, ["--enable-v2"]), await startCluster(1, ["--enable-v2"], stock)];
    for (const cluster of clusters) {
      await cluster.ready();
      // etcd stores the version of the cluster in its v2 store, which takes an index.
      const version = async () => (await fetch(`${urlOf(cluster)}/version`)).text();
      await vi.waitUntil(async () => !(await version()).includes("not_decided"), 240_000);
      await alignIndex(urlOf(cluster));
    }
  });
  afterAll(() => Promise.all(clusters.map((cluster) => cluster.close())));

  test("reads, writes and past changes have the same answers", () =>
    expectSameAnswers([
      ...["GET /keys", "PUT /keys/k value=1", "PUT /keys/k?prevIndex=11 value=2", "PUT /keys/k?prevIndex=11 value=3"],
      ...["DELETE /keys/k?prevIndex=11", "DELETE /keys/k?prevIndex=12", "PUT /keys/k", "HEAD /keys/k", "GET /keys/k/"],
      ...[11, 12, 13, 14].map((index) => `GET /keys/k?wait=true&waitIndex=${index}`),
      ...["PUT /keys/k?value=url value=body", "PUT /keys/%C3%A4%20b value=%C3%B6+%22%0A", "POST /keys value=1"],
      ...["PUT /keys/k value=1&ttl=9000", "PUT /keys/k ttl=9000&refresh=true&prevExist=true"],
      ...["PUT /keys/k value=1&ttl=&prevExist=true", "PUT /keys/d dir=true&ttl=9000", "GET /keys/?sorted=true"],
      ...["PUT /keys/k?noValueOnSuccess=true value=1", "PUT /keys/n?noValueOnSuccess=true value=1"],
      ...["DELETE /keys/n?noValueOnSuccess=true", "PUT /keys/d dir=true&ttl=8000&prevExist=true"],
    ]));

  test("invalid requests have the same errors", () =>
    expectSameAnswers([
      ...["PUT /keys/ value=1", "DELETE /keys/?recursive=true", "PATCH /keys/k", "PUT /keys/k value=%zz"],
      ...["ttl=x", "ttl=-1", "prevIndex=x", "prevValue=", "prevExist=x", "dir=x", "wait=true", "refresh=x"]
        .concat("refresh=true", "refresh=true&ttl=1&value=1", "waitIndex=x", "sorted=x", "recursive=", "quorum=2")
        .map((fields) => `PUT /keys/k ${fields}`),
      ...["GET /members/12", "DELETE /members/12", "DELETE /members/xyz", "POST /members a=b", "PUT /stats/self"],
    ]));

  test("generated requests have the same answers, and a watch reports the same changes", async () => {
    const watches = clusters.map((cluster) => send(urlOf(cluster), "GET /keys/g?wait=true&recursive=true&stream=true"));
    const changes = (await Promise.all(watches)).map((response) => changesUntil(response, "/g/end"));
    await expectSameAnswers([...(await fc.sample(generatedRequest, { seed: 1, numRuns: 300 })), "PUT /keys/g/end"]);
    const [ours, theirs] = await Promise.all(changes);
    expect(ours?.length).toBeGreaterThan(20);
    expect(ours).toEqual(theirs);
  });

  test.each([
    ["a deleted directory above", "/w/a/b", ["PUT /keys/w/a/b"], ["DELETE /keys/w?recursive=true"]],
    ["no child without recursive", "/x", [], ["PUT /keys/x/a", "PUT /keys/x-a", "DELETE /keys/x?recursive=true"]],
    ["a hidden key itself", "/y/_a", [], ["PUT /keys/y/_a value=1"]],
    ["an expiry", "/z", ["PUT /keys/z value=1"], ["PUT /keys/z refresh=true&ttl=0&prevExist=true"]],
  ])("a watch reports %s", (name, key, before, after) =>
    expectSame(name, async (url) => {
      for (const line of before) await textOf(await send(url, line));
      const watch = await send(url, `GET /keys${key}?wait=true`);
      for (const line of after) await textOf(await send(url, line));
      return textOf(watch);
    }),
  );

  test.each(["members", "members/leader", "machines", "stats/self", "stats/leader", "stats/store"])(
    "/v2/%s has the same fields",
    (route) =>
      expectSame(route, async (url) =>
        (await textOf(await send(url, `GET /${route}`))).replace(/:"[\da-f][^"]*"/g, ':""').replace(/:\d+/g, ":0"),
      ),
  );

  test("the v2 etcdctl prints what the stock one prints", async () => {
    const [ours = "", theirs = ""] = clusters.map((cluster) => urlOf(cluster));
    const expectSameOutput = async (line: string, reference: string): Promise<void> => {
      const args = ["--timeout=120s", "--total-timeout=120s", ...line.split(" ")];
      const env = { PATH: process.env["PATH"], ETCDCTL_API: "2" };
      const { status, stdout, stderr } = spawnSync("etcdctl", ["-C", reference, ...args], { env, encoding: "utf8" });
      expect.soft(await ctlV2("-C", ours, ...args), line).toEqual({ code: status, stdout, stderr });
    };
    for (const line of [
      ...[
        "set /c/a 1",
        "set c/a 2 --swap-with-value 1",
        "set /c/a 3 -swap-with-index 1",
        "set -- /c/n -1",
        "mk /c/a 1",
      ],
      ...["mk --in-order /c/q job", "update /c/a 4", "update /c/x 1", "mkdir /c/d", "mkdir /c/d", "setdir /c/e"],
      ...[
        "get /c/a",
        "get /c",
        "get /c/x",
        "ls --sort /c",
        "ls --sort -r -p /c",
        "ls /c/a",
        "updatedir /c/a/b --ttl 9",
      ],
      ...["-o json get /c/a", "-o json ls --sort /c", "-o extended get -q /c/a", "-o extended set /c/a 5"],
      ...["-o json mkdir /c/f", "watch --after-index 10 /k", "watch -r --after-index 12 /k", "rm /c", "rmdir /c"],
      ...["rm --with-value 5 /c/a", "-o extended rm /c/n", "set /c/a 1", "rm /c/a", "rmdir /c/d", "rm -r /c"],
    ]) {
      await expectSameOutput(line, theirs);
    }
    // These print ids and ports, so the stock client asks our member.
    for (const line of ["member list", "cluster-health"]) await expectSameOutput(line, ours);
  });
});
