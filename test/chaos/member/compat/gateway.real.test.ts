/*
 * Sends the same requests to the JSON gateway of a Faultline member and of etcd 3.4, and compares the answers, except
 * ids and the error body, which is shorter since release 3.6.
 */
import { randomBytes } from "node:crypto";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { type RealCluster, startCluster } from "../../../kit/real-members.ts";
import { waitUntil } from "../../../kit/wait-until.ts";
import { WebSocketClient } from "../../../kit/web-socket-client.ts";
import { stockEtcd, whyNoStockEtcd } from "../../cluster/stock-etcd.ts";

const suite = whyNoStockEtcd === undefined ? describe : describe.skip;
const base64 = (text: string): string => Buffer.from(text).toString("base64");
type Json = { [field: string]: unknown };

suite(`JSON beside etcd 3.4${whyNoStockEtcd === undefined ? "" : `: skipped, ${whyNoStockEtcd}`}`, () => {
  let cluster: RealCluster;
  let stock: RealCluster;
  let stockPort = 0;

  beforeAll(async () => {
    cluster = await startCluster(1);
    stock = await startCluster(1, [], { etcd: stockEtcd.binary });
    stockPort = stock.clientPorts[0] ?? 0;
    await Promise.all([cluster.ready(), stock.ready()]);
  });
  afterAll(() => Promise.all([cluster.close(), stock.close()]));

  /** Returns status and body without the parts that differ between members or releases. */
  const ask = async (port: number, path: string, body: Json): Promise<unknown> => {
    const response = await fetch(`http://127.0.0.1:${port}/v3/${path}`, { method: "POST", body: JSON.stringify(body) });
    const { header, error: _error, ...rest } = (await response.json()) as Json;
    // Answers about alarms have a header only since 3.6.
    const revision = path === "maintenance/alarm" ? undefined : (header as Json | undefined)?.["revision"];
    // Releases before 3.6 map FAILED_PRECONDITION to 412.
    const status = response.status === 412 ? 400 : response.status;
    return { status, headerRevision: revision, ...rest };
  };
  const put = (key: string, value: string, more: Json = {}): [string, Json] => [
    "kv/put",
    { key: base64(key), value: base64(value), ...more },
  ];
  const everything = { key: "AA==", range_end: "AA==" };

  /** The requests run in this order and depend on the earlier ones. */
  const requests: readonly [string, Json][] = [
    put("a", "1"),
    put("b", "2", { prev_kv: true }),
    put("a", "3", { prev_kv: true }),
    ["kv/range", { key: base64("a") }],
    ["kv/range", { ...everything, sort_order: "DESCEND", sort_target: "VALUE" }],
    ["kv/range", { ...everything, limit: 1 }],
    ["kv/range", { ...everything, keys_only: true }],
    ["kv/range", { ...everything, count_only: true }],
    ["kv/range", { key: base64("a"), revision: "2" }],
    ["kv/range", { key: base64("a"), revision: "99" }],
    ["kv/range", { key: base64("none") }],
    ["kv/range", {}],
    put("", "x"),
    put("none", "", { ignore_value: true }),
    put("a", "", { ignore_value: true }),
    put("a", "4", { lease: "404" }),
    ["lease/grant", { ID: "7587862094871072774", TTL: "600" }],
    ["lease/grant", { ID: "7587862094871072774", TTL: "600" }],
    put("leased", "5", { lease: "7587862094871072774" }),
    ["kv/lease/leases", {}],
    ["lease/timetolive", { ID: "1", keys: true }],
    [
      "kv/txn",
      {
        compare: [{ target: "MOD", result: "GREATER", key: base64("a"), mod_revision: "2" }],
        success: [
          { request_range: { key: base64("a") } },
          { request_delete_range: { key: base64("b"), prev_kv: true } },
          { request_txn: { success: [{ request_put: { key: base64("c"), value: base64("6") } }] } },
        ],
        failure: [{ request_put: { key: base64("d") } }],
      },
    ],
    ["kv/txn", { success: [{ request_put: { key: base64("d") } }, { request_put: { key: base64("d") } }] }],
    ["kv/txn", { success: [{}] }],
    ["kv/deleterange", { key: base64("c"), prev_kv: true }],
    ["kv/deleterange", { key: base64("c") }],
    ["lease/revoke", { ID: "7587862094871072774" }],
    ["lease/revoke", { ID: "7587862094871072774" }],
    ["kv/compaction", { revision: "4" }],
    ["kv/compaction", { revision: "4" }],
    ["kv/range", { key: base64("a"), revision: "2" }],
    ["kv/range", { ...everything }],
    ["maintenance/alarm", { action: "GET" }],
    ["maintenance/defragment", {}],
    ["maintenance/transfer-leadership", { targetID: "5" }],
    ["cluster/member/remove", { ID: "5" }],
    ["lock/lock", { name: base64("l"), lease: "404" }],
    ["lock/unlock", { key: base64("l/404") }],
    ["election/leader", { name: base64("e") }],
    ["election/proclaim", { value: base64("v") }],
    ["election/campaign", { name: base64("e"), lease: "404" }],
    ["auth/user/get", { name: "nobody" }],
    ["auth/role/add", { name: "reader" }],
    ["auth/role/grant", { name: "reader", perm: { permType: "READ", key: base64("a"), range_end: base64("b") } }],
    ["auth/role/get", { role: "reader" }],
    ["auth/enable", {}],
  ];

  test("all answers are equal", async () => {
    const ours = cluster.clientPorts[0] ?? 0;
    const asked: unknown[] = [];
    const answered: unknown[] = [];
    for (const [path, body] of requests) {
      asked.push([path, body, await ask(stockPort, path, body)]);
      answered.push([path, body, await ask(ours, path, body)]);
    }
    expect(answered).toEqual(asked);
  });

  /** The path, and what the client sends: text, or type and content of a frame. */
  const conversations: readonly [string, ...(string | [number, Buffer])[]][] = [
    ["kv/range", '{"key":"YQ=="}'],
    ["kv/range", "{}"],
    ["maintenance/snapshot", "{}"],
    ["watch", '{"create_request":', '{"key":"YQ=="}}', [8, Buffer.from([3, 232])]],
    ["watch", [2, Buffer.from('{"create_request":{"key":"YQ=="}}')], [8, Buffer.alloc(0)]],
    ["lease/keepalive", '{"ID":"5"}', [8, Buffer.from("\x03\xe9going", "latin1")]],
    ["nothing", "{}"],
  ];

  test.each(conversations)(
    "over a WebSocket, %s sends the same kinds of messages and closes in the same way",
    async (path, ...said) => {
      const heard = async (port: number): Promise<unknown> => {
        const client = new WebSocketClient(port, `/v3/${path}`, randomBytes(16).toString("base64"));
        await client.opened();
        for (const each of said) {
          client.socket.write(typeof each === "string" ? client.frame(1, Buffer.from(each)) : client.frame(...each));
          // Control frames follow after the answer to the earlier messages.
          if (typeof each !== "string" || each.endsWith("}}")) await client.frames(1);
        }
        await waitUntil(
          () => client.ended,
          () => JSON.stringify(client.answer),
        );
        const frames = client.answer.frames.map(([kind, text]) => `${kind} ${kind === 1 ? shapeOf(text) : text}`);
        // The number of messages of a snapshot depends on its size.
        return frames.filter((each, position) => each !== frames[position - 1]);
      };
      expect(await heard(cluster.clientPorts[0] ?? 0)).toEqual(await heard(stockPort));
    },
  );

  /**
   * Returns only the kind of a message: its content differs between releases and members. 3.4 answers an unknown path
   * in plain text.
   */
  const shapeOf = (text: string): string => {
    if (text === "Not Found") return "code";
    const { result, code } = JSON.parse(text) as Json;
    return result !== undefined
      ? `result ${Object.hasOwn(result as Json, "created")}`
      : code === undefined
        ? "answer"
        : "code";
  };
});
