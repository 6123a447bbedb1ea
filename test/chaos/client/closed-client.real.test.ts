/*
 * A closed client makes no further connection. Attempts at an unreachable host would keep a finished drill alive.
 */
import { once } from "node:events";
import { type AddressInfo, createServer } from "node:net";
import { expect, onTestFinished, test } from "vitest";
import { EtcdClient } from "../../../chaos/client/client.ts";
import { waitUntil } from "../../kit/wait-until.ts";

const hourMs = 3_600_000;

/** A client that waits for a server which ends each connection at once. */
async function waitingClient() {
  let attempts = 0;
  const server = createServer((socket) => {
    attempts += 1;
    socket.destroy();
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const client = new EtcdClient({ endpoint: `127.0.0.1:${(server.address() as AddressInfo).port}` });
  onTestFinished(() => {
    client.close();
    server.close();
  });
  return { client, isReachable: client.isReachable(hourMs), attempts: () => attempts };
}

test("a client that is closed while it waits for its server stops connecting", async () => {
  const closed = await waitingClient();
  await waitUntil(() => closed.attempts() >= 2, "two attempts");
  closed.client.close();
  expect(await closed.isReachable).toBe(false);
  const atClose = closed.attempts();
  const open = await waitingClient();
  await waitUntil(() => open.attempts() >= 8, "the attempts of an open client");
  // One attempt may have been in progress.
  expect(closed.attempts()).toBeLessThanOrEqual(atClose + 1);
});
