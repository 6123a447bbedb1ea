/*
 * Concurrent Hash calls share one computation, which contains every write before each call.
 */
import { expect, test } from "vitest";
import { hashOfBackend } from "../../../chaos/member/backend/etcd-backend.ts";
import { BackendHash } from "../../../chaos/member/services/backend-hash.ts";
import { ClientGone } from "../../../chaos/member/services/client.ts";
import { indexOf } from "../../../core/ids.ts";
import { SimBackend } from "../../../sim/scopes/backend/backend.ts";

function setUp() {
  const backend = new SimBackend();
  const state = { index: 1, views: 0 };
  const put = (key: number): void => {
    backend.put("key", new Uint8Array([1, key]), new Uint8Array(8).fill(key));
    state.index += 1;
  };
  for (let key = 0; key < 100; key++) put(key);
  const hashes = new BackendHash({
    appliedIndex: () => indexOf(state.index),
    header: () => state.index,
    openView: () => {
      state.views += 1;
      return backend.openView();
    },
  });
  return { backend, state, put, hashes };
}

const present = { isGone: false };
const inNextTurn = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

test("calls at the same applied index share one computation", async () => {
  const { backend, state, hashes } = setUp();
  const first = hashes.of(present);
  await Promise.resolve();
  const results = await Promise.all([first, ...Array.from({ length: 300 }, () => hashes.of(present))]);
  expect(new Set(results)).toEqual(new Set([{ header: state.index, hash: await hashOfBackend(backend) }]));
  expect(state.views).toBe(1);
});

test("calls after a write share the next computation", async () => {
  const { backend, state, put, hashes } = setUp();
  const first = hashes.of(present);
  await Promise.resolve();
  put(200);
  const later = await Promise.all(Array.from({ length: 300 }, () => hashes.of(present)));
  expect(new Set(later)).toEqual(new Set([{ header: state.index, hash: await hashOfBackend(backend) }]));
  expect((await first).hash).not.toBe(later[0]?.hash);
  expect(state.views).toBe(2);
});

test("a computation ends when all its callers have gone, and a later call gets a hash", async () => {
  const { state, hashes } = setUp();
  const caller = { isGone: false };
  const abandoned = hashes.of(caller);
  caller.isGone = true;
  await expect(abandoned).rejects.toThrow(ClientGone);
  await inNextTurn();
  expect(await hashes.of(present)).toMatchObject({ header: state.index });
});
