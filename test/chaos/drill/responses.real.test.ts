/*
 * The check of responses, against servers that send wrong ones.
 */
import { once } from "node:events";
import { createServer, type ServerHttp2Stream } from "node:http2";
import type { AddressInfo } from "node:net";
import { expect, onTestFinished, test } from "vitest";
import { EtcdClient } from "../../../chaos/client/client.ts";
import { LoadClient } from "../../../chaos/drill/load/load-client.ts";
import { checkResponses } from "../../../chaos/drill/observe/responses.ts";
import { leaseIdOf } from "../../../core/index.ts";
import { waitUntil } from "../../kit/wait-until.ts";

const { signal } = new AbortController();

const leanClientOf = (endpoint: string): LoadClient => new LoadClient(`http://${endpoint}`, undefined);
const libraryClientOf = (endpoint: string): EtcdClient => new EtcdClient({ endpoint });

async function connected<Client extends EtcdClient>(clientOf: (endpoint: string) => Client) {
  const server = createServer().listen(0, "127.0.0.1");
  await once(server, "listening");
  // Clients cancel streams and close connections.
  server.on("stream", (stream: ServerHttp2Stream) => stream.on("error", () => undefined));
  const client = clientOf(`127.0.0.1:${(server.address() as AddressInfo).port}`);
  onTestFinished(() => {
    client.close();
    server.close();
  });
  return { server, client, members: { names: ["n1"], clients: [client] } };
}

/** Makes a call, and gives it up when the server has sent its headers and three bytes. */
async function givenUpCall() {
  const { server, client, members } = await connected(leanClientOf);
  const call = client.callBytes("/etcdserverpb.KV/Range", new Uint8Array(0));
  const [stream] = (await once(server, "stream")) as [ServerHttp2Stream];
  expect(await checkResponses(members, { signal, silenceMs: 50 })).toEqual([]);
  stream.respond({ ":status": 200 }, { waitForTrailers: true });
  stream.write(Buffer.alloc(3));
  await waitUntil(() => client.unfinishedResponseBytes[0] === 3, "the start of the response");
  call.cancel();
  expect(await call.result).toMatchObject({ code: "CANCELLED" });
  return { members, stream };
}

test("a response that stops in the middle is a violation, even if its client has given up", async () => {
  const { members } = await givenUpCall();
  const text = "n1 sent 3 bytes of a response, and then nothing for 50 ms";
  expect(await checkResponses(members, { signal, silenceMs: 50 })).toMatchObject([
    { name: "responses", verdict: "violated", violations: [{ rule: "response-stuck", text }] },
  ]);
});

test("a response that ends late is no violation", async () => {
  const { members, stream } = await givenUpCall();
  const checked = checkResponses(members, { signal, silenceMs: 60_000 });
  stream.once("wantTrailers", () => stream.sendTrailers({ "grpc-status": "0" }));
  stream.end(Buffer.alloc(2));
  expect(await checked).toEqual([]);
});

/** Each returns the reason why its call has failed. */
const calls: { readonly [kind: string]: (client: EtcdClient) => Promise<unknown> } = {
  call: async (client) => JSON.stringify(await client.call({ type: "status" }).result),
  keepAlive: async (client) => JSON.stringify(await client.keepAlive(leaseIdOf(1n)).result),
  watch: (client) =>
    new Promise((ended) => client.watch({ reply: () => undefined, ended }).request({ type: "watchProgress" })),
};

test.each(
  Object.entries(calls).flatMap(([kind, call]) => [
    { kind, call, client: "lean client", clientOf: leanClientOf },
    { kind, call, client: "library", clientOf: libraryClientOf },
  ]),
)("a response that is no protobuf fails its $kind of the $client, and is a violation", async ({ call, clientOf }) => {
  const { server, client, members } = await connected<EtcdClient>(clientOf);
  server.on("stream", (stream: ServerHttp2Stream) => {
    stream.respond({ ":status": 200, "content-type": "application/grpc" }, { waitForTrailers: true });
    stream.once("wantTrailers", () => stream.sendTrailers({ "grpc-status": "0" }));
    stream.end(Uint8Array.of(0, 0, 0, 0, 1, 0x47));
  });
  expect(await call(client)).toMatch(/INTERNAL.*the response to \/etcdserverpb\S+ cannot be decoded/);
  expect(await checkResponses(members, undefined)).toMatchObject([{ violations: [{ rule: "response-malformed" }] }]);
});

test("a frame that is no gRPC message is a violation", async () => {
  const { server, client, members } = await connected(leanClientOf);
  server.on("stream", (stream: ServerHttp2Stream) => {
    stream.respond({ ":status": 200 });
    stream.write(Uint8Array.of(9, 0, 0, 0, 1, 0));
  });
  expect(await client.call({ type: "status" }).result).toEqual({ type: "connectionLost" });
  expect(await checkResponses(members, undefined)).toMatchObject([{ violations: [{ rule: "response-malformed" }] }]);
});
