/*
 * Every flag of etcd either changes the settings of a member, or causes a warning or an error with a reason and a remedy.
 * None is silently ignored.
 */
import { mkdtempSync, readdirSync, readFileSync, rmSync, statSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { gunzipSync } from "node:zlib";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import {
  type FlagName,
  flagTable,
  formerFlags,
  goneFlags,
  isFlagName,
} from "../../../chaos/member/flags/flag-table.ts";
import { type FlagsRead, readFlags } from "../../../chaos/member/flags/flags.ts";
import { logRotationOf } from "../../../chaos/member/flags/log-rotation-config.ts";
import { openLog } from "../../../chaos/member/log/log.ts";
import { RotatingFile } from "../../../chaos/member/log/log-rotation.ts";
import { waitUntil } from "../../kit/wait-until.ts";

const names = Object.keys(flagTable).filter(isFlagName);
const read = (...argv: string[]): FlagsRead => readFlags(argv, {}, []);

/** Values other than the default, for flags whose kind does not imply one. */
const otherValues: { readonly [Name in FlagName]?: string } = {
  "listen-peer-urls": "http://127.0.0.1:1",
  "listen-client-urls": "http://127.0.0.1:1",
  "listen-client-http-urls": "http://127.0.0.1:1",
  "listen-metrics-urls": "http://127.0.0.1:1",
  "initial-advertise-peer-urls": "http://127.0.0.1:1",
  "advertise-client-urls": "http://127.0.0.1:1",
  "initial-cluster": "default=http://127.0.0.1:1",
  "initial-cluster-state": "existing",
  "auto-compaction-mode": "revision",
  "auto-compaction-retention": "5",
  "auth-token": "jwt,sign-method=HS256,priv-key=f",
  "bcrypt-cost": "5",
  "election-timeout": "2000",
  "heartbeat-interval": "50",
  "log-level": "debug",
  "log-format": "console",
  "log-rotation-config-json": '{"maxsize": 1}',
  "tls-min-version": "TLS1.3",
  "tls-max-version": "TLS1.2",
  "cipher-suites": "TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256",
  metrics: "extensive",
  "feature-gates": "LeaseCheckpoint=true",
  "v2-deprecation": "gone",
  "peer-dial": "http://h:1=127.0.0.1:2",
};
/** Flags that another flag needs to have an effect. */
const companions: { readonly [Name in FlagName]?: readonly string[] } = {
  "cert-file": ["--key-file=k"],
  "key-file": ["--cert-file=c"],
  "client-cert-file": ["--client-key-file=k"],
  "client-key-file": ["--client-cert-file=c"],
  "peer-cert-file": ["--peer-key-file=k"],
  "peer-key-file": ["--peer-cert-file=c"],
  "peer-client-cert-file": ["--peer-client-key-file=k"],
  "peer-client-key-file": ["--peer-client-cert-file=c"],
  "listen-client-urls": ["--advertise-client-urls=http://localhost:2379"],
  "auto-compaction-mode": ["--auto-compaction-retention=5"],
  "discovery-srv-name": ["--discovery-srv=example"],
  "discovery-token": ["--discovery-endpoints=h:1"],
  "discovery-endpoints": ["--discovery-token=t"],
  ...Object.fromEntries(
    ["dial-timeout", "request-timeout", "keepalive-time", "keepalive-timeout", "cert", "key", "cacert"]
      .concat("insecure-transport", "insecure-skip-tls-verify")
      .map((flag) => [`discovery-${flag}`, ["--discovery-token=t", "--discovery-endpoints=h:1"]]),
  ),
  "discovery-user": ["--discovery-token=t", "--discovery-endpoints=h:1", "--discovery-password=p"],
  "discovery-password": ["--discovery-token=t", "--discovery-endpoints=h:1", "--discovery-user=u:q"],
  "enable-log-rotation": ["--log-outputs=f"],
  "compact-hash-check-time": ["--feature-gates=CompactHashCheck=true"],
  "experimental-enable-lease-checkpoint-persist": ["--experimental-enable-lease-checkpoint"],
  "log-rotation-config-json": ["--log-outputs=f", "--enable-log-rotation"],
};
/** Flags whose other values change nothing here, with the reason. */
const alwaysSo: { readonly [Name in FlagName]?: string } = {
  "socket-reuse-address": "the runtime always listens so",
  "v2-deprecation": "there is no old store in any stage",
  "config-file": "its own tests",
  "max-snapshots": "none are kept, so it always holds",
  "max-wals": "none are kept that no recovery needs",
  "backend-bbolt-freelist-type": "there is no bbolt",
  "experimental-enable-lease-checkpoint-persist": "what checkpoints say is always kept",
};

function otherValue(name: FlagName): string {
  const { kind, standard } = flagTable[name];
  const chosen = otherValues[name];
  if (chosen !== undefined) return chosen;
  if (kind === "switch") return standard === "true" ? "false" : "true";
  if (kind === "whole") return String(Number(standard) + 7);
  return kind === "duration" ? "7m" : "other";
}

describe("every flag", () => {
  for (const name of names.filter((each) => flagTable[each].support === "used" && alwaysSo[each] === undefined)) {
    test(`--${name} changes what is read`, () => {
      const beside = companions[name] ?? [];
      const changed = read(...beside, `--${name}=${otherValue(name)}`);
      if (changed.kind !== "start") throw new Error(`refused: ${JSON.stringify(changed)}`);
      // Half of a pair is refused, so compare a complete pair with none.
      const isHalf = /(^|-)(cert|key)-file$|^discovery-(token|endpoints)$/.test(name);
      const plain = read(...(isHalf ? [] : beside));
      if (plain.kind !== "start") throw new Error(`refused: ${JSON.stringify(plain)}`);
      const { explicit: _one, ...after } = changed.flags;
      const { explicit: _other, ...before } = plain.flags;
      expect(after).not.toEqual(before);
    });
  }

  for (const name of names.filter((each) => flagTable[each].support === "fixed")) {
    test(`--${name} accepts its default and refuses other values with a reason`, () => {
      const { standard, kind, meaning } = flagTable[name];
      expect(read(`--${name}=${standard}`).kind).toBe("start");
      const value = otherValue(name);
      expect(read(`--${name}=${value}`)).toEqual({
        kind: "refuse",
        error: `--${name}=${value} is not supported by this member: ${meaning}`,
      });
      expect([kind, meaning.length > 20]).toEqual([kind, true]);
    });
  }

  for (const name of names.filter((each) => flagTable[each].support === "ignored")) {
    test(`--${name} has no effect, and other values than its default cause a warning`, () => {
      const { standard, meaning } = flagTable[name];
      const value = otherValue(name);
      expect(read(`--${name}=${standard}`)).toMatchObject({ kind: "start", warnings: [] });
      expect(read(`--${name}=${value}`)).toMatchObject({
        kind: "start",
        warnings: [`--${name}=${value} has no effect: ${meaning}`],
      });
    });
  }

  test("is explained in the help text or listed as accepted only with its default", () => {
    const help = read("--help");
    const text = help.kind === "print" ? help.stdout : "";
    for (const name of names) expect(text).toContain(name);
  });

  test("is described with its default by --help and its name", () => {
    for (const name of names) {
      expect(read("--help", name)).toMatchObject({ stdout: expect.stringContaining(`  --${name} '`) });
    }
  });

  test("that was renamed in 3.6 is accepted under its old name, but not under both", () => {
    expect(Object.keys(formerFlags).length).toBeGreaterThan(10);
    for (const [former, name] of Object.entries(formerFlags)) {
      const value = flagTable[name].standard;
      expect([former, read(`--${former}=${value}`).kind]).toEqual([former, "start"]);
      expect(read(`--${former}=${value}`, `--${name}=${value}`)).toMatchObject({
        kind: "refuse",
        error: expect.stringContaining("at the same time"),
      });
    }
  });

  test("that was removed causes a warning with a remedy", () => {
    for (const [gone, { kind, why }] of Object.entries(goneFlags)) {
      const warnings = [`--${gone} has no effect: ${why}`];
      expect(read(`--${gone}=off`, "--name=a")).toMatchObject({ kind: "start", warnings, flags: { name: "a" } });
      const apart = kind === "switch" ? [`--${gone}`] : [`--${gone}`, "off"];
      expect(read(...apart, "--name=a")).toMatchObject({ kind: "start", warnings, flags: { name: "a" } });
    }
    expect(read("--proxy=on")).toMatchObject({ kind: "refuse" });
  });

  test("of a feature with a fixed state has no effect, and a warning says so", () => {
    expect(read("--feature-gates=StopGRPCServiceOnDefrag=true,LeaseCheckpoint=true")).toMatchObject({
      kind: "start",
      warnings: [expect.stringContaining("StopGRPCServiceOnDefrag=true has no effect")],
      flags: { config: { leaseCheckpointMs: expect.any(Number) } },
    });
  });
});

test("other programs of etcd's binary are refused by name", () => {
  for (const word of ["gateway", "grpc-proxy"]) {
    expect(read(word, "start")).toMatchObject({
      exitCode: 1,
      stderr: expect.stringContaining(`etcd ${word} is not included in this program`),
    });
  }
});

describe("refused combinations", () => {
  const refusal = (...argv: string[]): string => {
    const result = read(...argv);
    return result.kind === "refuse" ? result.error : `not refused: ${JSON.stringify(result)}`;
  };
  test("one URL for both gRPC and HTTP", () => {
    expect(refusal("--listen-client-http-urls=http://localhost:2379")).toBe(
      "cannot bind both --listen-client-urls and --listen-client-http-urls on the same url http://localhost:2379",
    );
  });
  test("metrics over https without a certificate", () => {
    expect(refusal("--listen-metrics-urls=https://localhost:1")).toBe(
      "client TLS key/cert (--cert-file, --key-file) must be provided for metrics secure url",
    );
  });
  test("values that are not in the list of allowed ones", () => {
    expect(refusal("--metrics=some")).toContain("--metrics must be basic or extensive");
    expect(refusal("--log-format=xml")).toContain("--log-format must be json or console");
    expect(refusal("--v2-deprecation=soon")).toContain("--v2-deprecation must be one of");
    expect(refusal("--backend-bbolt-freelist-type=tree")).toContain("must be array or map");
    expect(refusal("--log-level=loud")).toBe('unrecognized level: "loud"');
  });
  test("log rotation without a file or with an invalid configuration", () => {
    expect(refusal("--enable-log-rotation")).toContain("--log-outputs requires a single file path");
    const file = ["--enable-log-rotation", "--log-outputs=f"];
    expect(refusal(...file, "--log-rotation-config-json={")).toContain("invalid log rotation config");
    expect(refusal(...file, '--log-rotation-config-json={"maxsize": "x"}')).toContain("maxsize must be an integer");
    expect(refusal(...file, '--log-rotation-config-json={"size": 1}')).toContain("unknown key size");
  });
});

describe("logs", () => {
  let directory: string;
  beforeAll(() => {
    directory = mkdtempSync(join(tmpdir(), "faultline-logs-"));
  });
  afterAll(() => rmSync(directory, { recursive: true, force: true }));

  test("in console format are separated by tabs and filtered by level", () => {
    const path = join(directory, "console.log");
    const log = openLog({ level: "warn", outputs: [path], format: "console" });
    log.info("not this");
    log.warn("this", { field: 1 });
    expect(readFileSync(path, "utf8")).toMatch(
      /^\d{4}-[^\t]*\twarn\tmember\/flag-table\.real\.test\.ts:\d+\tthis\t\{"field":1\}\n$/,
    );
  });

  test("in JSON have zap's order of fields", () => {
    const path = join(directory, "order.log");
    openLog({ level: "info", outputs: [path] }).info("hello", { field: 1, logger: "raft" });
    const line = JSON.parse(readFileSync(path, "utf8"));
    expect(Object.keys(line)).toEqual(["level", "ts", "logger", "caller", "msg", "field"]);
    expect(line).toMatchObject({ logger: "raft", msg: "hello", caller: expect.stringMatching(/^member\/.*\.ts:\d+$/) });
  });

  test("go to every given output", () => {
    const paths = [join(directory, "a.log"), join(directory, "b.log")];
    openLog({ level: "info", outputs: paths }).info("twice");
    for (const path of paths)
      expect(JSON.parse(readFileSync(path, "utf8"))).toMatchObject({ level: "info", msg: "twice" });
  });

  test("are rotated when full, limited in number, and compressed if required", async () => {
    const path = join(directory, "rotated.log");
    const rotation = logRotationOf('{"maxsize": 1, "maxbackups": 2, "compress": true}');
    if (typeof rotation === "string") throw new Error(rotation);
    let seconds = 0;
    const file = new RotatingFile(path, rotation, () => new Date(Date.UTC(2026, 0, 1, 0, 0, seconds++)));
    const line = `${"x".repeat(400_000)}\n`;
    const aside = (): string[] => readdirSync(directory).filter((name) => name.startsWith("rotated-"));
    const areCompressed = (): boolean => aside().every((name) => name.endsWith(".gz"));
    for (let count = 0; count < 9; count++) {
      file.write(line);
      await waitUntil(areCompressed, () => `compressed files: ${aside()}`);
    }
    file.close();
    expect(aside()).toHaveLength(2);
    for (const name of aside()) {
      expect(name).toMatch(/^rotated-2026-01-01T00-00-\d\d\.\d{3}\.log\.gz$/);
      expect(gunzipSync(readFileSync(join(directory, name))).length).toBe(2 * line.length);
    }
    expect(statSync(path).size).toBe(line.length);
  });

  test("that are too old are removed, and other files are kept", () => {
    const path = join(directory, "aged.log");
    const rotation = logRotationOf('{"maxsize": 1, "maxage": 2}');
    if (typeof rotation === "string") throw new Error(rotation);
    let day = 1;
    const file = new RotatingFile(path, rotation, () => new Date(Date.UTC(2026, 0, day)));
    const line = `${"x".repeat(700_000)}\n`;
    openLog({ level: "info", outputs: [join(directory, "aged-other.log")] }).info("stays");
    for (; day <= 8; day++) file.write(line);
    file.close();
    const aside = readdirSync(directory).filter((name) => name.startsWith("aged-"));
    expect(aside).toContain("aged-other.log");
    expect(aside.filter((name) => name.startsWith("aged-2026"))).toEqual([
      "aged-2026-01-06T00-00-00.000.log",
      "aged-2026-01-07T00-00-00.000.log",
      "aged-2026-01-08T00-00-00.000.log",
    ]);
  });
});
