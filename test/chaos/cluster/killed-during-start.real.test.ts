import { spawnSync } from "node:child_process";
import { expect, test } from "vitest";
import { compiledFile } from "../../../chaos/cluster/programs.ts";

test("a process ends when its supervisor is killed before it has learned the process id", () => {
  const program = `
    import childProcess from "node:child_process";
    import { syncBuiltinESMExports } from "node:module";
    import { Supervisor } from ${JSON.stringify(compiledFile("chaos/cluster/process/supervisor.js"))};
    const { spawn } = childProcess;
    childProcess.spawn = (command, args, options) => {
      if (command !== "sleep") return spawn(command, args, options);
      spawn(command, args, { ...options, stdio: "inherit" });
      process.kill(process.pid, "SIGKILL");
    };
    syncBuiltinESMExports();
    await new Supervisor().start({ name: "a", command: "sleep", args: ["90"], env: process.env, logFile: "/dev/null" });`;
  // The call returns only when sleep has closed the output that it inherited.
  const { signal, error } = spawnSync(process.execPath, ["--input-type=module", "--eval", program], {
    timeout: 60_000,
  });
  expect({ signal, error }).toEqual({ signal: "SIGKILL", error: undefined });
});
