/*
 * The files of a project that tests with Jest: the same tests as CommonJS, as an ES module and for ts-jest.
 */

const tests = `
test("all entry points load", () => expect([typeof startCluster, typeof checkHistory]).toEqual(["function", "function"]));
test("a process of a user that logs in is killed", async () => {
  await simulate({ members: 1, users: { root: { password: "r" } } }, async ({ connect, spawn, sleep }) => {
    const client = () => new Etcd3({ ...connect(), auth: { username: "root", password: "r" } });
    const worker = spawn("worker", () => client().lease(3).put("key").value("").exec());
    await worker.result;
    worker.kill();
    await sleep(6000);
    expect(await client().get("key")).toBeNull();
  });
}, 200000);
test("an unhandled rejection fails the seed", async () => {
  const failing = simulate({ members: 1 }, ({ sleep }) => {
    void Promise.reject(new Error("unhandled"));
    return sleep(10);
  });
  const flag = process.env.NODE_OPTIONS ? "NODE_OPTIONS=--experimental-vm-modules " : "";
  await expect(failing).rejects.toThrow("FAULTLINE_SEED=1:none " + flag + "npx jest");
}, 200000);
test("a property of fast-check uses the arbitraries and the matcher", async () => {
  expect.extend({ toHold });
  await assert(asyncProperty(kvHistory(), faultPlan(), async (events, _faults) => void expect(events).toHold()), { seed: 1 });
}, 200000);
`;
const names = {
  Etcd3: "etcd3",
  "assert, asyncProperty": "fast-check",
  startCluster: "faultline",
  "checkHistory, faultPlan, kvHistory, toHold": "faultline/check",
  simulate: "faultline/sim",
};
const imports = Object.entries(names).map(([name, from]) => `import { ${name} } from "${from}";\n`);
const requires = Object.entries(names).map(([name, from]) => `const { ${name} } = require("${from}");\n`);
const compilerOptions = { module: "commonjs", target: "es2022", strict: true, skipLibCheck: true, noEmit: true };
const jest = { testMatch: ["**/*.test.?([cm])[jt]s"], transform: { "\\.ts$": "ts-jest" } };

export const jestProject = {
  "package.json": JSON.stringify({ private: true, jest }),
  "tsconfig.json": JSON.stringify({ compilerOptions, files: ["typed.test.ts"] }),
  "common.test.cjs": requires.join("") + tests,
  "module.test.mjs": imports.join("") + tests,
  "typed.test.ts": imports.join("") + tests,
};
