/*
 * etcd's configuration file: the meaning of its keys, warnings for ignored keys, and errors that name key and line.
 */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { configOf } from "../../../chaos/member/flags/config-file.ts";
import { FlagError } from "../../../chaos/member/flags/flag-error.ts";
import { type FlagsRead, type MemberFlags, readFlags } from "../../../chaos/member/flags/flags.ts";

const given = (text: string): { readonly [flag: string]: string } => Object.fromEntries(configOf(text, "f.yml").given);
const warnings = (text: string): readonly string[] => configOf(text, "f.yml").warnings;
function refusal(text: string): string {
  try {
    return `not refused: ${JSON.stringify(given(text))}`;
  } catch (error) {
    if (error instanceof FlagError && error.result.kind === "refuse") return error.result.error;
    throw error;
  }
}

test.each(["*hush", "|hush", "!a!hush", "@hush"])("the error for the password %s does not show it", (password) => {
  const error = refusal(`discovery-config:\n  password: ${password}\n`);
  expect(error).toMatch(/^f\.yml/);
  expect(error).not.toContain("hush");
});

describe("keys", () => {
  test("are names of flags, their values those of the command line", () => {
    expect(
      given(
        "name: m1\nheartbeat-interval: 50\npre-vote: false\nlisten-client-urls: http://127.0.0.1:1,http://127.0.0.1:2\nquota-backend-bytes: -1\n",
      ),
    ).toEqual({
      name: "m1",
      "heartbeat-interval": "50",
      "pre-vote": "false",
      "listen-client-urls": "http://127.0.0.1:1,http://127.0.0.1:2",
      "quota-backend-bytes": "-1",
    });
  });

  test("are the same in JSON", () => {
    expect(given('{"name": "m1", "max-txn-ops": 7, "log-outputs": ["stderr", "stdout"]}')).toEqual({
      name: "m1",
      "max-txn-ops": "7",
      "log-outputs": "stderr,stdout",
    });
  });

  test("of durations hold nanoseconds, or a time as on the command line", () => {
    expect(given("grpc-keepalive-timeout: 20000000000\nbackend-batch-interval: 50ms\n")).toEqual({
      "grpc-keepalive-timeout": "20000000000ns",
      "backend-batch-interval": "50ms",
    });
  });

  test("of TLS stand in two maps", () => {
    expect(
      given(
        "client-transport-security:\n  cert-file: c\n  key-file: k\n  client-cert-auth: true\n  allowed-hostname: [a, b]\npeer-transport-security:\n  trusted-ca-file: ca\n  allowed-cn: [m]\n  auto-tls: true\n",
      ),
    ).toEqual({
      "cert-file": "c",
      "key-file": "k",
      "client-cert-auth": "true",
      "client-cert-allowed-hostname": "a,b",
      "peer-trusted-ca-file": "ca",
      "peer-cert-allowed-cn": "m",
      "peer-auto-tls": "true",
    });
  });

  test("without a value count as absent, and an empty file is a whole one", () => {
    expect(given("name:\ndata-dir: ~\nclient-transport-security:\n")).toEqual({});
    expect(given("")).toEqual({});
    expect(given("# nothing\n")).toEqual({});
  });

  test("that are unknown are ignored with a warning that names the line", () => {
    expect(warnings("name: m\nconstructor: 1\nsocket-options:\n  reuse: x\nsocket-reuse-port: true\n")).toEqual([
      'f.yml:2: "constructor" is ignored: unknown key',
      'f.yml:4: "socket-options.reuse" is ignored: unknown key',
      'f.yml:5: "socket-reuse-port" is ignored: it belongs to section socket-options',
    ]);
  });

  test("may come from an alias or a merge key; a key of the section itself wins", () => {
    const peer = "peer-transport-security: &tls\n  cert-file: &name c\n  client-cert-auth: true\n";
    const ofPeer = { "peer-cert-file": "c", "peer-client-cert-auth": "true" };
    const both = { ...ofPeer, "cert-file": "c", "client-cert-auth": "true" };
    expect(given(`${peer}name: *name`)).toEqual({ ...ofPeer, name: "c" });
    expect(given(`${peer}client-transport-security: *tls`)).toEqual(both);
    expect(given(`${peer}client-transport-security:\n  <<: *tls\n  cert-file: d`)).toEqual({
      ...both,
      "cert-file": "d",
    });
    expect(given("<<: [{name: a}, {name: b, data-dir: d}]")).toEqual({ name: "a", "data-dir": "d" });
  });

  test.each([
    ["enable-pprof", "no", "false"],
    ["enable-pprof", "On", "true"],
    ["quota-backend-bytes", "8_589_934_592", "8589934592"],
    ["quota-backend-bytes", "8.589934592e+09", "8589934592"],
    ["max-txn-ops", "0x400", "1024"],
    ["grpc-keepalive-timeout", "20_000_000_000", "20000000000ns"],
    ...["no", "e1", "007", "1.10", "2027-01-08"].map((text) => ["name", text, text]),
  ])("read a value by the kind of the flag: %s: %s", (key, text, expected) => {
    expect(given(`${key}: ${text}`)).toEqual({ [key]: expected });
  });
});

describe("refusals", () => {
  test("a value of the wrong type is named with its key and line", () => {
    expect(refusal("name: m\nheartbeat-interval: fast\n")).toBe(
      'f.yml:2: "heartbeat-interval" must be an integer, not "fast"',
    );
    expect(refusal("pre-vote: maybe\n")).toBe('f.yml:1: "pre-vote" must be true or false, not "maybe"');
    expect(refusal("name: {a: b}\n")).toBe('f.yml:1: "name" must be a string, not a map');
    expect(refusal("max-txn-ops: 0100\n")).toContain("must be written without a leading zero");
    expect(refusal("snapshot-count: 10.000\n")).toContain("must be an integer");
    expect(refusal("listen-peer-urls: [http://127.0.0.1:1]\n")).toBe(
      'f.yml:1: "listen-peer-urls" must be one string with comma-separated items, not a list',
    );
    expect(refusal("client-transport-security: yes\n")).toBe(
      'f.yml:1: "client-transport-security" must be a map, not "yes"',
    );
    expect(refusal("watch-progress-notify-interval: soon\n")).toContain("f.yml:1:");
    expect(refusal("initial-cluster-state: old\n")).toContain('unexpected clusterState "old"');
  });

  test("a setting of TLS that would have no effect is named with the remedy", () => {
    expect(refusal("name: m\npeer-transport-security:\n  client-cert-oath: true\n")).toMatch(
      /^f\.yml:3: "peer-transport-security.client-cert-oath" is unknown; remove it, or use one of: .*client-cert-auth/,
    );
    expect(refusal("peer-transport-security: &tls\n  allowed-cn: [m]\nclient-transport-security: *tls")).toContain(
      'f.yml:3: "client-transport-security.allowed-cn" is unknown',
    );
    expect(refusal("peer-client-cert-auth: true\n")).toBe(
      'f.yml:1: "peer-client-cert-auth" has no effect here; move it into the section peer-transport-security, as "client-cert-auth"',
    );
  });

  test("an alias without its anchor is named", () => {
    expect(refusal("name: *absent\n")).toMatch(/^f\.yml: Unresolved alias .*: absent$/);
  });

  test("invalid YAML is reported with its line", () => {
    expect(refusal("name: m\n  data-dir: [\n")).toMatch(/^f\.yml:\d+: /);
    expect(refusal("- a\n- b\n")).toBe("f.yml:1: a configuration file must be a map");
  });
});

describe("beside other sources", () => {
  let directory: string;
  let path: string;
  beforeAll(() => {
    directory = mkdtempSync(join(tmpdir(), "faultline-config-"));
    path = join(directory, "etcd.yml");
    writeFileSync(path, "name: filed\nelection-timeout: 2000\nno-such: 1\n");
  });
  afterAll(() => rmSync(directory, { recursive: true, force: true }));

  test("may have every key of etcd's sample files of 3.3 to 3.6", () => {
    const scalars = [
      "name: 'a'\ndata-dir:\nwal-dir:\nsnapshot-count: 10000\nheartbeat-interval: 100\nelection-timeout: 1000",
      "quota-backend-bytes: 0\nlisten-peer-urls: http://localhost:2380\nlisten-client-urls: http://localhost:2379",
      "max-snapshots: 5\nmax-wals: 5\ncors:\ninitial-advertise-peer-urls: http://localhost:2380",
      "advertise-client-urls: http://localhost:2379\ndiscovery:\ndiscovery-fallback: 'proxy'\ndiscovery-proxy:",
      "discovery-srv:\ninitial-cluster:\ninitial-cluster-token: 't'\ninitial-cluster-state: 'new'",
      "strict-reconfig-check: false\nenable-v2: true\nenable-pprof: true\nproxy: 'off'\nproxy-failure-wait: 5000",
      "proxy-refresh-interval: 30000\nproxy-dial-timeout: 1000\nproxy-write-timeout: 5000\nproxy-read-timeout: 0",
      "self-signed-cert-validity: 1\ndebug: false\nlog-package-levels:\nlog-level: debug\nlogger: zap",
      "log-outputs: [stderr]\nforce-new-cluster: false\nauto-compaction-mode: periodic",
      'auto-compaction-retention: "1"\ncipher-suites: [\n  TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256\n]',
      "tls-min-version: 'TLS1.2'\ntls-max-version: 'TLS1.3'",
    ];
    const tls = "cert-file:\n  key-file:\n  client-cert-auth: false\n  trusted-ca-file:\n  auto-tls: false\n";
    const sections = ["client", "peer"].map((side) => `${side}-transport-security:\n  ca-file:\n  ${tls}`);
    const path = join(directory, "sample.yml");
    writeFileSync(path, [...scalars, ...sections].join("\n"));
    const result = readFlags(["--config-file", path], {}, []);
    expect(result).toMatchObject({ kind: "start", flags: { name: "a", logLevel: "debug", profiles: true } });
    const said = result.kind === "start" ? result.warnings.slice(1) : [];
    expect(said.filter((text) => !/has no effect|is deprecated/.test(text))).toEqual([]);
    expect(said).toHaveLength(9);
  });
  const start = (argv: string[], environment = {}): Extract<FlagsRead, { kind: "start" }> => {
    const result = readFlags(argv, environment, []);
    if (result.kind !== "start") throw new Error(JSON.stringify(result));
    return result;
  };

  test("a file replaces all other sources, and a warning lists the ignored flags", () => {
    const { flags, warnings: said } = start(["--config-file", path, "--name", "flagged"], {
      ETCD_DATA_DIR: "/elsewhere",
    });
    expect(flags satisfies MemberFlags).toMatchObject({
      name: "filed",
      dataDirectory: "filed.etcd",
      electionTimeoutMs: 2_000,
    });
    expect(said[0]).toContain("environment variables will be ignored if provided: --name");
    expect(said[1]).toBe(`${path}:3: "no-such" is ignored: unknown key`);
  });

  test("a variable can name the file", () => {
    expect(start([], { ETCD_CONFIG_FILE: path, ETCD_NAME: "env" }).flags.name).toBe("filed");
  });

  test("a missing file is an error that names it", () => {
    const absent = join(directory, "absent.yml");
    expect(readFlags(["--config-file", absent], {}, [])).toEqual({
      kind: "refuse",
      error: `open ${absent}: no such file or directory`,
    });
  });

  test("unsupported values are refused in a file too", () => {
    const discovery = join(directory, "discovery.yml");
    writeFileSync(discovery, "discovery: http://d/1\n");
    expect(readFlags(["--config-file", discovery], {}, [])).toMatchObject({
      kind: "refuse",
      error: expect.stringContaining("--discovery=http://d/1"),
    });
  });
});

test("--enable-v2 has a warning unless the member compacts by itself", () => {
  const warnings = [expect.stringContaining("add --auto-compaction-retention")];
  expect(readFlags(["--enable-v2"], {}, [])).toMatchObject({ warnings });
  expect(readFlags(["--enable-v2", "--auto-compaction-retention=10m"], {}, [])).toMatchObject({ warnings: [] });
});
