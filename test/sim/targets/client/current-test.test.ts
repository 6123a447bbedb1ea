/*
 * The command `repeat` selects the test that has called `simulate`.
 */
import { describe, expect, test, vi } from "vitest";
import { currentTest } from "../../../../reports/explain/program/current-test.ts";

const file = "npx vitest run test/sim/targets/client/current-test.test.ts";

describe.concurrent("beside", () => {
  let arrive = (): void => {};
  const bothRun = new Promise<void>((resolve) => {
    arrive = resolve;
  });
  test("first", async ({ signal }) => {
    await bothRun;
    expect(currentTest(signal)).toEqual({ name: "beside > first", command: `${file} -t beside.+first` });
  });
  test("second", () => {
    arrive();
    expect(currentTest().command).toBe(`${file} -t 'beside.+first|beside.+second'`);
  });
});

test("a name", () => expect(currentTest().command).toBe(`${file} -t '^ ?(a name)$'`));

test("a name of Jest is that of the concurrent test, and a worker of Mocha gives way to the file", ({
  onTestFinished,
}) => {
  onTestFinished(() => void vi.unstubAllGlobals().unstubAllEnvs());
  const state = { testPath: "a.test.js", currentTestName: "last", currentConcurrentTestName: () => "own" };
  vi.stubGlobal(Symbol.for("expect-global"), undefined).stubEnv("MOCHA_WORKER_ID", "1");
  const ofMocha = currentTest();
  vi.stubGlobal("expect", { getState: () => state });
  const ofJest = currentTest();
  vi.unstubAllGlobals();
  expect(ofMocha.command).toBe("npx mocha test/sim/targets/client/current-test.test.ts");
  expect(ofJest.command).toBe("npx jest a.test.js -t own");
});
