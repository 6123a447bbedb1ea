/*
 * The adapters that tell the rules for exits and effects what a real process has done.
 */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, onTestFinished, test } from "vitest";
import { runsAt } from "../../../chaos/drill/faults/port-probe.ts";
import { capabilitiesFrom } from "../../../chaos/drill/machine/abilities.ts";
import { MemberProcesses } from "../../../chaos/drill/members/member-processes.ts";
import { seededRandom } from "../../../chaos/member/random.ts";
import { temporaryFolder } from "../../kit/temporary-folder.ts";
import { waitUntil } from "../../kit/wait-until.ts";
import { whyNoFuse } from "./disk/why.ts";

/** One member on a served disk. Its command gets the data directory as its last argument. */
async function memberOf(command: string, args: readonly string[], hasFaultPoints = false) {
  const logs = temporaryFolder();
  const processes = new MemberProcesses(
    { hasFaultPoints, launcher: async ({ dataDir }) => ({ command, args: [...args, dataDir], env: {}, notes: [] }) },
    {
      planned: [{ name: "n1", config: {}, clockOffsetMs: 0, clockDriftPpm: 0 }],
      random: seededRandom("effects"),
      logFileOf: (name) => join(logs, `${name}.log`),
      signal: new AbortController().signal,
      machine: { network: "proxy", capabilities: capabilitiesFrom(() => ({ how: "" })), needs: new Set(["fileCalls"]) },
    },
  );
  onTestFinished(() => processes.close());
  await processes.prepare();
  return processes;
}

describe.skipIf(whyNoFuse !== undefined)(`with served disks${whyNoFuse === undefined ? "" : `: ${whyNoFuse}`}`, () => {
  test.each([
    ["meets it", 'echo data > "$0/file"; exit 1', "disk"],
    ["never writes", "exit 1", "crash"],
    ["meets it, but reports a violated invariant", '{ echo data > "$0/file"; } 2>/dev/null; exit 2', "crash"],
  ])("the end of a member that starts on a full disk and %s", async (_what, script, reason) => {
    const processes = await memberOf("/bin/sh", ["-c", script], true);
    processes.expectDiskFailure("n1");
    await processes.disks.fill("n1");
    await processes.startMember("n1");
    await processes.ended("n1");
    expect(processes.endsOf("n1")[0].reason).toBe(reason);
  });

  test("a member that cannot be spawned is an error of the cluster", async () => {
    const processes = await memberOf(join(temporaryFolder(), "missing"), []);
    await expect(processes.startMember("n1")).rejects.toMatchObject({ name: "ClusterError" });
  });

  test("the end of the process that serves the disks is an error of the drill", async () => {
    const children = () => readFileSync(`/proc/self/task/${process.pid}/children`, "utf8").match(/\d+/g) ?? [];
    const before = new Set(children());
    const processes = await memberOf("/bin/true", []);
    const isServer = (pid: string) =>
      !before.has(pid) && readFileSync(`/proc/${pid}/cmdline`, "utf8").includes("\0ext4\0");
    process.kill(Number(children().find(isServer)), "SIGKILL");
    await expect(processes.signs()).rejects.toThrow("a part of the drill itself has failed");
  });
});

test.skipIf(process.platform !== "linux")("a port shows whether its server runs, is paused, or is killed", async () => {
  const script =
    "const s = net.createServer((c) => c.resume()).listen(0, '127.0.0.1', () => console.log(s.address().port))";
  const server = spawn(process.execPath, ["-e", script], { stdio: ["ignore", "pipe", "inherit"], env: {} });
  onTestFinished(() => void server.kill("SIGKILL"));
  const address = { host: "127.0.0.1", port: Number(String(await once(server.stdout, "data"))) };
  expect(await runsAt(address, "down", 60_000)).toBe(true);
  await waitUntil(() => runsAt(address, "paused", 60_000), "the server to close a connection");
  server.kill("SIGSTOP");
  await waitUntil(() => /\) T /.test(readFileSync(`/proc/${server.pid}/stat`, "utf8")), "the pause");
  expect(await runsAt(address, "paused", 60_000)).toBe(false);
  server.kill("SIGKILL");
  await once(server, "exit");
  expect(await runsAt(address, "down", 60_000)).toBe(false);
});
