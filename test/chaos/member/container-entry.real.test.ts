/*
 * The entry point of the container image, with a stand-in for the member that prints its settings.
 */
import { spawnSync } from "node:child_process";
import { chmodSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { temporaryFolder } from "../../kit/temporary-folder.ts";
import { root } from "../../tidy/sources.ts";

const [listen, advertise] = ["http://0.0.0.0:2379", "http://localhost:2379"];

test.each<[string, { [name: string]: string }, string]>([
  ["", {}, `${listen}|${advertise}|`],
  ["", { ETCD_ADVERTISE_CLIENT_URLS: "http://db:2379" }, `${listen}|http://db:2379|`],
  ["--name=a", { ETCD_LISTEN_CLIENT_URLS: "" }, `${listen}|${advertise}|--name=a`],
  ["faultline-etcd -listen-client-urls x", {}, `|${advertise}|-listen-client-urls x`],
  ["--advertise-client-urls=x", {}, `${listen}||--advertise-client-urls=x`],
  ["--config-file x", {}, "||--config-file x"],
  ["", { ETCD_CONFIG_FILE: "x" }, "||"],
  ["echo other", {}, "other"],
])("the command %j with the variables %j gets only the defaults that it lacks", (line, variables, printed) => {
  const folder = temporaryFolder({
    "faultline-etcd": '#!/bin/sh\necho "$ETCD_LISTEN_CLIENT_URLS|$ETCD_ADVERTISE_CLIENT_URLS|$*"\n',
  });
  chmodSync(join(folder, "faultline-etcd"), 0o755);
  const words = [join(root, "chaos/member/container-entry.sh"), ...(line.match(/\S+/g) ?? [])];
  const env = { PATH: `${folder}:/usr/bin:/bin`, ...variables };
  expect(spawnSync("/bin/sh", words, { env, encoding: "utf8" }).stdout).toBe(`${printed}\n`);
});
