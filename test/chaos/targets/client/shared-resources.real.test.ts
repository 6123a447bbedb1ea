/*
 * What a process would share with another run of `faultline run`.
 */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { sharedByProcess } from "../../../../chaos/targets/client/processes/shared-resources.ts";
import { temporaryFolder } from "../../../kit/temporary-folder.ts";

// Only Linux shows the open files of a process.
test.skipIf(process.platform !== "linux")("a port or a file is shared unless the run has given it", async () => {
  const directory = temporaryFolder({});
  const script = `
    fs.openSync(process.argv[1], "w");
    const server = net.createServer().listen(0, "127.0.0.1", () => console.log("" + server.address().port));`;
  const child = spawn(process.execPath, ["-e", script, join(directory, "data")]);
  onTestFinished(() => void child.kill());
  const port = Number(await once(child.stdout, "data"));
  const pid = child.pid ?? 0;
  expect(sharedByProcess(pid, { directory, ports: [port] })).toBeUndefined();
  expect(sharedByProcess(pid, { directory, ports: [] })).toBe(`listens on port ${port}`);
  expect(sharedByProcess(pid, { directory: join(directory, "run"), ports: [port] })).toMatch(/^writes .*\/data$/);
});
