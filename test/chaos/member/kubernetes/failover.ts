/*
 * Kills the leader of the store while clients create objects, then checks that no object and no event is lost.
 */
import assert from "node:assert/strict";
import { setTimeout as pause } from "node:timers/promises";
import { waitUntil } from "../../../kit/wait-until.ts";
import { type ApiServer, limitMs } from "./api-server.ts";

const path = "/api/v1/namespaces/load/configmaps";
const writers = 4;
/** Acknowledged writes before the kill, and again after it. */
const writesPerPhase = 100;

/** @returns a line for the report */
export async function runFailover(server: ApiServer, killLeader: () => Promise<void>): Promise<string> {
  assert.equal((await server.call("POST", "/api/v1/namespaces", { metadata: { name: "load" } })).status, 201);
  const events = await server.watch(path);
  const acknowledged: string[] = [];
  const endMs = performance.now() + limitMs;
  let wanted = Number.POSITIVE_INFINITY;
  let sent = 0;
  const write = async (): Promise<void> => {
    while (acknowledged.length < wanted) {
      const name = `o${sent++}`;
      const { status, body } = await server.call("POST", path, { metadata: { name } });
      assert.ok(performance.now() < endMs, `writes do not continue: ${JSON.stringify(body)}`);
      if (status === 201) acknowledged.push(name);
      else await pause(100);
    }
  };
  const kill = async (): Promise<void> => {
    await waitUntil(() => acknowledged.length >= writesPerPhase, "writes before the kill");
    await killLeader();
    wanted = acknowledged.length + writesPerPhase;
  };
  await Promise.all([kill(), ...Array.from({ length: writers }, write)]);

  const listed = new Set((await server.call("GET", path)).body.items?.map(({ metadata }) => metadata.name));
  assert.deepEqual(
    acknowledged.filter((name) => !listed.has(name)),
    [],
  );
  await waitUntil(() => events.length >= listed.size, "an event for each object");
  assert.deepEqual(new Set(events.map(({ object }) => object.metadata.name)), listed);
  assert.equal(events.length, listed.size);
  return `${acknowledged.length} writes acknowledged, ${sent - acknowledged.length} failed, no object or event lost`;
}
