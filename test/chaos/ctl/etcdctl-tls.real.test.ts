/*
 * `faultline etcdctl` over TLS: certificate files, flags, and the error for a wrong certificate.
 */

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, afterEach, beforeAll, describe, expect, test, vi } from "vitest";
import { Transport } from "../../../chaos/client/transport.ts";
import { run } from "../../../chaos/ctl/etcdctl.ts";
import { Authority, type Pair } from "../../kit/certificates.ts";
import { printedBy } from "../../kit/printed.ts";
import { type RealCluster, startCluster } from "../../kit/real-members.ts";
import { waitMsMax } from "../../kit/wait-until.ts";

afterEach(() => {
  vi.restoreAllMocks();
  vi.unstubAllEnvs();
});

/** Runs one command and captures its output. */
const ctl = (...args: string[]) => printedBy(() => run(["--command-timeout", "120s", ...args]));

describe("a member that requires client certificates", () => {
  let directory: string;
  let authority: Authority;
  let foreignAuthority: Authority;
  let own: Pair;
  let cluster: RealCluster;
  let flags: string[];
  beforeAll(async () => {
    directory = mkdtempSync(join(tmpdir(), "faultline-ctl-tls-"));
    authority = await Authority.create(join(directory, "ours"));
    foreignAuthority = await Authority.create(join(directory, "theirs"), "Foreign Authority");
    own = await authority.issue("client", { commonName: "alice" });
    const server = await authority.issue("server", { hosts: ["127.0.0.1"] });
    cluster = await startCluster(
      1,
      ["--cert-file", server.certFile, "--key-file", server.keyFile, "--trusted-ca-file", authority.caFile],
      "ours",
      { client: "https", peer: "http" },
    );
    await cluster.ready();
    flags = ["--endpoints", cluster.endpoints, "--cacert", authority.caFile];
  });
  afterAll(async () => {
    await cluster?.close();
    rmSync(directory, { recursive: true, force: true });
  });
  const shown = (): string[] => [...flags, "--cert", own.certFile, "--key", own.keyFile];

  test("serves a client that has a certificate, a key and the authority", async () => {
    expect(await ctl(...shown(), "put", "a", "1")).toEqual({ code: 0, stdout: "OK\n", stderr: "" });
    expect((await ctl(...shown(), "get", "a")).stdout).toBe("a\n1\n");
    expect((await ctl(...shown(), "member", "list")).stdout).toContain(cluster.endpoints);
    expect((await ctl(...shown(), "endpoint", "health")).stdout).toMatch(/^https:\/\/127\.0\.0\.1:\d+ is healthy/);
  });

  test("is reached over TLS without a scheme if a TLS flag is set", async () => {
    const plain = cluster.endpoints.replace("https://", "");
    const files = ["--cacert", authority.caFile, "--cert", own.certFile, "--key", own.keyFile];
    expect((await ctl("--endpoints", plain, ...files, "get", "a")).code).toBe(0);
    expect((await ctl("--endpoints", plain, "--command-timeout", "1000", "get", "a")).code).toBe(1);
  });

  test("is trusted only with its authority, or with --insecure-skip-tls-verify", async () => {
    const pair = ["--cert", own.certFile, "--key", own.keyFile];
    expect((await ctl("--endpoints", cluster.endpoints, ...pair, "--insecure-skip-tls-verify", "get", "a")).code).toBe(
      0,
    );
    const refused = await ctl(
      "--endpoints",
      cluster.endpoints,
      ...pair,
      "--cacert",
      foreignAuthority.caFile,
      "get",
      "a",
    );
    expect(refused).toMatchObject({ code: 1, stdout: "" });
    expect(refused.stderr).toMatch(/^Error: no connection: .*(certificate|signature)/m);
  });

  test("refuses a client without a certificate, and the call fails", async () => {
    const result = await ctl(...flags, "get", "a");
    expect(result).toMatchObject({ code: 1, stdout: "" });
    expect(result.stderr).toMatch(/^Error: /m);
    await cluster.members[0]?.logged("tls: client didn't provide a certificate");
  });

  test("a failed connection is explained with its remedy", async () => {
    const foreign = await foreignAuthority.issue("client", { commonName: "mallory" });
    const cases: readonly (readonly [readonly string[], string])[] = [
      [["--endpoints", cluster.endpoints.replace("https", "http")], "the server speaks TLS: use https:// and --cacert"],
      [["--endpoints", cluster.endpoints], "the server's certificate is not trusted"],
      [flags, "the server requires a client certificate: use --cert and --key"],
      [[...flags, "--cert", foreign.certFile, "--key", foreign.keyFile], "the server rejects the client certificate"],
      [["--endpoints", `https://127.0.0.1:${cluster.peerPorts[0]}`], "the server does not speak TLS: use http://"],
    ];
    const { get } = Transport.prototype;
    for (const [args, cause] of cases) {
      // The diagnosis would give up after two seconds.
      vi.spyOn(Transport.prototype, "get").mockImplementation(function (this: Transport, endpoint, path) {
        return get.call(this, endpoint, path, waitMsMax);
      });
      expect((await ctl(...args, "get", "a")).stderr).toContain(cause);
    }
  });

  test("a variable replaces a flag, and both together are an error", async () => {
    vi.stubEnv("ETCDCTL_CACERT", authority.caFile);
    vi.stubEnv("ETCDCTL_CERT", own.certFile);
    vi.stubEnv("ETCDCTL_KEY", own.keyFile);
    expect((await ctl("--endpoints", cluster.endpoints, "get", "a")).code).toBe(0);
    const both = await ctl("--endpoints", cluster.endpoints, "--cacert", authority.caFile, "get", "a");
    expect(both.code).toBe(128);
    expect(both.stderr).toContain('conflicting environment variable "ETCDCTL_CACERT" is shadowed');
  });
});

test("a missing file, an incomplete key pair and an invalid endpoint are refused by name", async () => {
  const missing = await ctl("--cacert", "/no/such.pem", "get", "a");
  expect([missing.code, missing.stderr]).toEqual([
    128,
    "Error: --cacert: open /no/such.pem: no such file or directory\n",
  ]);
  expect((await ctl("--cert", "c.pem", "get", "a")).stderr).toContain("--cert and --key go together: --key is missing");
  const other = await ctl("--endpoints", "ftp://a:1", "get", "a");
  expect([other.code, other.stderr]).toEqual([
    128,
    'Error: --endpoints: "ftp://a:1" is not an endpoint; use host:port, http://host:port, https://host:port, unix://path or unixs://path\n',
  ]);
});
