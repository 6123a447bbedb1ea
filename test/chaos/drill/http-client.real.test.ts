/*
 * The client of the exercises takes a response for complete only if the server has marked its end.
 */
import { once } from "node:events";
import { type AddressInfo, createServer, type Socket } from "node:net";
import { expect, onTestFinished, test } from "vitest";
import { HttpClient } from "../../../chaos/drill/exercise/http-client.ts";
import { flagBits, frameOf, frameTypes, headerFrames } from "../../../core/wire/http2/frames.ts";

const data = (flags: number) => frameOf({ type: frameTypes.data, flags, streamId: 1 }, Buffer.from("half"));
const settings = frameOf({ type: frameTypes.settings, flags: 0, streamId: 0 }, Buffer.alloc(0));
const statusOk = headerFrames(1, Buffer.from([0x88]), false);
const goAway = frameOf({ type: frameTypes.goAway, flags: 0, streamId: 0 }, Buffer.from([0, 0, 0, 1, 0, 0, 0, 0]));

/** The server sends these bytes, and ends the connection when the client has got a part of the body. */
async function bodyOf(protocol: "http1" | "http2", answer: readonly Uint8Array[], end: "end" | "resetAndDestroy") {
  let accepted: Socket | undefined;
  const server = createServer((socket) => {
    accepted = socket.on("error", () => socket.destroy());
    socket.once("data", () => socket.write(Buffer.concat(answer)));
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const client = new HttpClient(`http://127.0.0.1:${(server.address() as AddressInfo).port}`, undefined);
  onTestFinished(() => {
    client.close();
    server.close();
  });
  const request = { verb: "GET", path: "/", headers: {}, body: "", windowBytes: [65_535, 65_535] } as const;
  let body = "";
  for await (const { text } of client.send({ ...request, protocol, signal: new AbortController().signal })) {
    if (body === "") accepted?.[end]();
    body += text;
  }
  return body;
}

test.for(["end", "resetAndDestroy"] as const)("half a body is a broken connection after %s", async (end) => {
  const broken = /aborted|ECONNRESET|EPIPE|connection ended|Premature close/;
  await expect(bodyOf("http2", [settings, statusOk, data(0), goAway], end)).rejects.toThrow(broken);
  await expect(bodyOf("http2", [settings, statusOk, data(0)], end)).rejects.toThrow(broken);
  for (const rest of ["content-length: 8\r\n\r\nhalf", "transfer-encoding: chunked\r\n\r\n4\r\nhalf\r\n"])
    await expect(bodyOf("http1", [Buffer.from(`HTTP/1.1 200 OK\r\n${rest}`)], end)).rejects.toThrow(broken);
});

test("a body with its end is complete, also after GOAWAY", async () => {
  expect(await bodyOf("http2", [settings, statusOk, goAway, data(flagBits.endStream)], "end")).toBe("half");
});
