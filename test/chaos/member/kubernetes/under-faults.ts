/*
 * Runs an API server as the command of `faultline run`, while a client creates objects. The history of the server's calls
 * must hold, and the server must be ready after the healing.
 */
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { setTimeout as pause } from "node:timers/promises";
import { promisify } from "node:util";
import { shellWord } from "../../../../core/text.ts";
import { builtProgram } from "../../../kit/build.ts";
import type { ApiServer } from "./api-server.ts";

/** @returns a line for the report */
export async function runUnderFaults(server: ApiServer): Promise<string> {
  const command = await server.command("{endpoints}");
  const isReady = server.kubectlCommand(["get", "--raw", "/readyz"]).map(shellWord).join(" ");
  const options = ["--seeds", "2", "--server", "--faults-s", "30", "--wait-s", "120", "--shrink-s", "0", "--json"];
  const args = [builtProgram, "run", ...options, "--then", `until ${isReady}; do sleep 1; done`, "--", ...command];
  const running = promisify(execFile)(process.execPath, args);
  let created = 0;
  for (let sent = 0; running.child.exitCode === null && running.child.signalCode === null; sent++) {
    const creation = server.call("POST", "/api/v1/namespaces/default/configmaps", { metadata: { name: `o${sent}` } });
    // The server is down or paused for much of the time.
    const answer = await Promise.race([creation.catch(() => undefined), pause(1_000)]);
    if (answer?.status === 201) created++;
    await Promise.race([running, pause(50)]);
  }
  const runs = (await running).stdout
    .trim()
    .split("\n")
    .map((line) => JSON.parse(line));
  assert.deepEqual(
    runs.map(({ verdict }) => verdict),
    ["holds", "holds"],
  );
  assert.ok(created > 0, "the API server has created no object");
  const sum = (count: (run: (typeof runs)[number]) => number): number =>
    runs.reduce((total, run) => total + count(run), 0);
  return `${sum((run) => run.operations)} calls hold under ${sum((run) => run.faults.length)} faults and repairs; ${created} objects created`;
}
