/*
 * The check that responses end, against a server that sends a part of one.
 */
import { once } from "node:events";
import { createServer, type ServerHttp2Stream } from "node:http2";
import type { AddressInfo } from "node:net";
import { expect, onTestFinished, test } from "vitest";
import { LoadClient } from "../../../chaos/drill/load/load-client.ts";
import { checkResponses } from "../../../chaos/drill/observe/responses.ts";
import { waitUntil } from "../../kit/wait-until.ts";

const { signal } = new AbortController();

/** Makes a call, and gives it up when the server has sent its headers and three bytes. */
async function givenUpCall() {
  const server = createServer().listen(0, "127.0.0.1");
  await once(server, "listening");
  const client = new LoadClient(`http://127.0.0.1:${(server.address() as AddressInfo).port}`, undefined);
  onTestFinished(() => {
    client.close();
    server.close();
  });
  const call = client.callBytes("/etcdserverpb.KV/Range", new Uint8Array(0));
  const [stream] = (await once(server, "stream")) as [ServerHttp2Stream];
  // The client closes the connection when the test ends.
  stream.on("error", () => undefined);
  const members = { names: ["n1"], clients: [client] };
  expect(await checkResponses(members, signal, 50)).toEqual([]);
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
  expect(await checkResponses(members, signal, 50)).toMatchObject([
    { name: "responses", verdict: "violated", violations: [{ rule: "response-stuck", text }] },
  ]);
});

test("a response that ends late is no violation", async () => {
  const { members, stream } = await givenUpCall();
  const checked = checkResponses(members, signal, 60_000);
  stream.once("wantTrailers", () => stream.sendTrailers({ "grpc-status": "0" }));
  stream.end(Buffer.alloc(2));
  expect(await checked).toEqual([]);
});
