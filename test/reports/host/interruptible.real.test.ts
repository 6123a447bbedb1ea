import { spawnSync } from "node:child_process";
import { dirname, join } from "node:path";
import { pathToFileURL } from "node:url";
import { expect, test } from "vitest";
import { builtProgram } from "../../kit/build.ts";
import { waitMsMax } from "../../kit/wait-until.ts";

const module = pathToFileURL(join(dirname(builtProgram), "reports/host/interruptible.js")).href;

function runScript(lines: string) {
  const script = `import { interruptibleSeries, unlessInterrupted } from ${JSON.stringify(module)};
    const endless = () => { process.kill(process.pid, "SIGINT"); for (;;); };
    ${lines}`;
  const options = { encoding: "utf8", timeout: waitMsMax, killSignal: "SIGKILL" } as const;
  return spawnSync(process.execPath, ["--input-type=module", "--eval", script], options);
}

test("SIGINT stops a computation that would never end, and reaches the handler once each time", () => {
  const { stdout } = runScript(`process.on("SIGINT", () => console.log("handled"));
    for (const work of [endless, () => 1, endless]) console.log(await unlessInterrupted(work));`);
  expect(stdout.split("\n")).toEqual(["handled", "undefined", "1", "handled", "undefined", ""]);
});

test("in a series, the handler stays during a computation that follows a short one", () => {
  const { stdout } = runScript(`process.on("SIGINT", () => {});
    const run = interruptibleSeries();
    for (const _ of [1, 2]) console.log(await run(() => process.listenerCount("SIGINT")));`);
  expect(stdout).toBe("0\n1\n");
});

test("without a handler, SIGINT still ends the process", () => {
  expect(runScript("await unlessInterrupted(endless);").signal).toBe("SIGINT");
});

test("an error of the computation reaches the caller", () => {
  const { stdout } = runScript(`process.on("SIGINT", () => {});
    await unlessInterrupted(() => { throw new RangeError("mine"); }).catch((error) => console.log(String(error)));`);
  expect(stdout).toBe("RangeError: mine\n");
});

test("a SIGINT that has arrived during a callback of I/O is not lost", () => {
  const { stdout } = runScript(`process.on("SIGINT", () => console.log("handled"));
    await (await import("node:fs/promises")).stat(".");
    process.kill(process.pid, "SIGINT");
    console.log(await unlessInterrupted(() => 1));`);
  expect(stdout).toBe("handled\n1\n");
});

test.for([
  ["violated", "SIGINT", null],
  ["violated", "SIGTERM", null],
  ["holds", "SIGTERM", "SIGTERM"],
] as const)("while the page of a run that is %s is written, %s ends the process with %s", ([verdict, sent, ending]) => {
  const { signal } =
    runScript(`const { afterVerdict } = await import(new URL("exit-code.js", ${JSON.stringify(module)}));
    await afterVerdict("${verdict}", () => process.kill(process.pid, "${sent}"));`);
  expect(signal).toBe(ending);
});
