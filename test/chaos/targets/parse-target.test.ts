/*
 * The values of `--target`.
 */

import { chmodSync } from "node:fs";
import { delimiter, join } from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import { findEtcd } from "../../../chaos/cluster/stock-etcd.ts";
import { parseTarget } from "../../../chaos/targets/parse-target.ts";
import { temporaryFolder } from "../../kit/temporary-folder.ts";

test("the target etcd is the first one in PATH", () => {
  const folder = temporaryFolder({ etcd: "" });
  chmodSync(join(folder, "etcd"), 0o755);
  onTestFinished(() => void vi.unstubAllEnvs());
  vi.stubEnv("FAULTLINE_ETCD", undefined);
  vi.stubEnv("PATH", `${folder}${delimiter}/usr/bin`);
  expect(findEtcd()).toBe(join(folder, "etcd"));
});

test("a drill can use TLS on every port, except with a running cluster", () => {
  expect(parseTarget("faultline", { tls: true })).toHaveProperty("name", "faultline-tls");
  expect(parseTarget("h:1", { tls: true })).toHaveProperty(
    "problem",
    expect.stringContaining("--tls works with --target faultline or etcd only"),
  );
});

test("a target is a name or a list of host:port; anything else is refused with the reason", () => {
  expect(parseTarget("faultline")).toHaveProperty("name", "faultline");
  expect(parseTarget("127.0.0.1:1, http://h:2")).toHaveProperty("name", "127.0.0.1:1,h:2");
  expect(parseTarget("faultline-tls")).toHaveProperty("name", "faultline-tls");
  expect(parseTarget("nonsense")).toHaveProperty("problem", expect.stringContaining('"nonsense" is not an endpoint'));
});

test.each([
  ["command:server --data {data-dir}", "where to listen"],
  ["command:server {client-url}", "add {data-dir}"],
  ["command:server {client-url} {datadir}", "{datadir} is no placeholder"],
])("the target %s is refused", (text, problem) => {
  expect(parseTarget(text)).toEqual({ problem: expect.stringContaining(problem) });
});
