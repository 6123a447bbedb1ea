import { afterEach, expect, test, vi } from "vitest";
import { basicEnvironment } from "../../../chaos/cluster/programs.ts";
import { etcdAt } from "../../../chaos/cluster/stock-etcd.ts";

afterEach(() => void vi.unstubAllEnvs());

test("children get the loaders of Yarn's Plug'n'Play, and no other option of Node", () => {
  const loaders = '--require "/my job/.pnp.cjs" --experimental-loader file:///my%20job/.pnp.loader.mjs';
  vi.stubEnv("NODE_OPTIONS", `--inspect --require ./trace.js ${loaders} --max-old-space-size=99`);
  expect(basicEnvironment()["NODE_OPTIONS"]).toBe(`${loaders} --disable-warning=ExperimentalWarning`);
  vi.stubEnv("NODE_OPTIONS", "--inspect --require ./trace.js");
  expect(basicEnvironment()["NODE_OPTIONS"]).toBeUndefined();
});

test("a stock etcd inherits the environment, except for its own settings and proxies", () => {
  for (const name of ["GODEBUG", "ETCD_NAME", "https_proxy"]) vi.stubEnv(name, "set");
  const { GODEBUG, ETCD_NAME, https_proxy } = etcdAt("etcd").environment();
  expect([GODEBUG, ETCD_NAME, https_proxy]).toEqual(["set", undefined, undefined]);
});
