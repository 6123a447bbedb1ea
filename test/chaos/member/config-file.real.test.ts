/*
 * A member that starts with a configuration file.
 */
import { once } from "node:events";
import { readFileSync, writeFileSync } from "node:fs";
import type { IncomingMessage } from "node:http";
import { request } from "node:https";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { freePorts } from "../../../chaos/cluster/link/free-ports.ts";
import { Authority } from "../../kit/certificates.ts";
import { RealMember } from "../../kit/real-members.ts";
import { temporaryFolder } from "../../kit/temporary-folder.ts";

test("client-cert-auth that a merge key brings into a section keeps out clients without a certificate", async () => {
  const directory = temporaryFolder();
  const authority = await Authority.create(directory);
  const { certFile, keyFile } = await authority.issue("member", { commonName: "member", hosts: ["127.0.0.1"] });
  const [client, peer] = (await freePorts(2)).map((port) => `https://127.0.0.1:${port}`);
  const file = join(directory, "etcd.yaml");
  writeFileSync(
    file,
    `name: m
data-dir: ${join(directory, "data")}
listen-client-urls: &client ${client}
advertise-client-urls: *client
listen-peer-urls: &peer ${peer}
initial-advertise-peer-urls: *peer
initial-cluster: m=${peer}
enable-grpc-gateway: yes
peer-transport-security: &tls
  cert-file: ${certFile}
  key-file: ${keyFile}
  trusted-ca-file: ${authority.caFile}
  client-cert-auth: true
client-transport-security:
  <<: *tls
  cert-file: ${certFile}
  key-file: ${keyFile}
`,
  );
  const member = new RealMember({ name: "m", logFile: join(directory, "log"), args: ["--config-file", file] });
  onTestFinished(() => member.close());
  member.start();
  await member.logged("serving client traffic securely");
  const put = async (identity: { readonly cert?: Buffer; readonly key?: Buffer }): Promise<number | undefined> => {
    const options = { method: "POST", agent: false, ca: readFileSync(authority.caFile), ...identity };
    const call = request(`${client}/v3/kv/put`, options).end(JSON.stringify({ key: "YQ==", value: "Yg==" }));
    const [response]: IncomingMessage[] = await once(call, "response");
    return response?.resume().statusCode;
  };
  expect(await put({ cert: readFileSync(certFile), key: readFileSync(keyFile) })).toBe(200);
  await expect(put({})).rejects.toThrow(/certificate required|socket hang up|ECONNRESET|EPIPE/);
});
