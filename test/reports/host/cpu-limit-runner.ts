/*
 * Runs the named pieces of work under a limit, and prints how each has ended.
 *
 *   node cpu-limit-runner.ts main|worker proc|no-proc NAME...
 */
import { spawnSync } from "node:child_process";
import { writeSync } from "node:fs";
import { isMainThread, Worker, workerData } from "node:worker_threads";
import { CpuLimit, TimeLimitError } from "../../../reports/host/cpu-limit/cpu-limit.ts";

const given: string[] = workerData ?? process.argv.slice(2);
const [thread, proc, ...names] = given;
const sleep = (ms?: number): void => void Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);
function loop(): void {
  for (;;);
}

const pieces: Record<string, () => void> = {
  loop,
  job() {
    void Promise.resolve().then(loop);
    Reflect.get(process, "_tickCallback")();
  },
  stopped() {
    spawnSync("sh", ["-c", `kill -STOP ${process.pid}; sleep 4; kill -CONT ${process.pid}`]);
    sleep(100);
  },
  slow: () => sleep(2_000),
  blocked: () => sleep(),
  throws() {
    throw new Error("its own error");
  },
};

if (thread === "worker" && isMainThread) {
  new Worker(import.meta.filename, { workerData: given });
} else {
  const limit = new CpuLimit(proc === "proc");
  const next = (): void => {
    const name = names.shift();
    if (name === undefined) return;
    const limits = { cpuMs: 1_000, realMs: name === "blocked" || name === "stopped" ? 2_000 : 600_000 };
    writeSync(1, `${name}: `);
    setImmediate(next);
    limit.run(pieces[name] ?? loop, limits);
    writeSync(1, "ends\n");
  };
  // As in a client's sandbox, Node cleans up after a tick that has thrown.
  process.on("uncaughtException", (error) => {
    writeSync(1, `${error instanceof TimeLimitError ? error.limit : error.message}\n`);
  });
  setImmediate(next);
}
