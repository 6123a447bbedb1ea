import { once } from "node:events";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";
import { expect, onTestFinished, test } from "vitest";
import { resetSocket } from "../../../../chaos/targets/client/proxy/reset-socket.ts";

async function connected(): Promise<{ readonly client: Socket; readonly served: Socket }> {
  const server = createServer().listen(0, "127.0.0.1");
  onTestFinished(() => void server.close());
  await once(server, "listening");
  const client = connect((server.address() as AddressInfo).port, "127.0.0.1").resume();
  const [[served]] = await Promise.all([once(server, "connection"), once(client, "connect")]);
  return { client, served };
}

test("the client of a reset connection gets ECONNRESET", async () => {
  const { client, served } = await connected();
  resetSocket(served);
  expect(await once(client, "error")).toMatchObject([{ code: "ECONNRESET" }]);
});

test("a socket that is shutting down closes without an error, so that its process can exit", async () => {
  const { served } = await connected();
  served.end();
  await new Promise((resolve) => process.nextTick(resolve));
  resetSocket(served);
  expect(await once(served, "close")).toEqual([false]);
});
