/*
 * etcd's command line and environment: accepted values, refused values, and error messages.
 */
import { describe, expect, test } from "vitest";
import {
  bootstrapMembers,
  clusterIdFor,
  foreignDirectory,
  memberIdFor,
  type StoredIdentity,
} from "../../../chaos/member/bootstrap/identity.ts";
import { resolvedBootstrapProblem } from "../../../chaos/member/bootstrap/resolved-urls.ts";
import { durationMs } from "../../../chaos/member/flags/durations.ts";
import { type FlagsRead, type MemberFlags, readFlags } from "../../../chaos/member/flags/flags.ts";
import { bootstrapProblem } from "../../../chaos/member/flags/initial-cluster.ts";
import { hexOf } from "../../../core/index.ts";

const read = (argv: readonly string[], environment: { [name: string]: string } = {}): FlagsRead =>
  readFlags(argv, environment, ["etcd Version: x"]);

function flagsOf(argv: readonly string[], environment: { [name: string]: string } = {}): MemberFlags {
  const result = read(argv, environment);
  if (result.kind !== "start") throw new Error(JSON.stringify(result));
  return result.flags;
}

describe("sources", () => {
  test("a flag takes one dash or two, a value behind it or after an equals sign", () => {
    for (const argv of [["--name", "n"], ["-name", "n"], ["--name=n"], ["-name=n"]]) {
      expect(flagsOf(argv).name).toBe("n");
    }
  });

  test("a boolean flag needs no value, and accepts one after an equals sign", () => {
    expect(flagsOf(["--pre-vote"]).config.preVote).toBe(true);
    expect(flagsOf(["--pre-vote=false"]).config.preVote).toBe(false);
    expect(flagsOf(["--unsafe-no-fsync"]).fsync).toBe(false);
  });

  test("lease reads are off by default, and refused if the allowance leaves no lease", () => {
    expect(flagsOf([]).config.leaseReads).toBe(false);
    expect(flagsOf(["--lease-reads", "--lease-allowance-ticks=3"]).config).toMatchObject({
      leaseReads: true,
      leaseAllowanceTicks: 3,
    });
    expect(JSON.stringify(read(["--lease-reads", "--lease-allowance-ticks=10"]))).toContain(
      "leaseAllowanceTicks must be less than electionTicks (10), not 10",
    );
  });

  test("a variable sets a flag; an empty one is ignored", () => {
    expect(flagsOf([], { ETCD_NAME: "env", ETCD_DATA_DIR: "" })).toMatchObject({
      name: "env",
      dataDirectory: "env.etcd",
    });
  });

  test("a flag that is also set by its variable is refused", () => {
    expect(read(["--name", "a"], { ETCD_NAME: "b" })).toEqual({
      kind: "refuse",
      error: expect.stringContaining(
        "conflicting environment variable is shadowed by corresponding command-line flag (either unset environment variable or disable flag))",
      ),
    });
  });

  test("an unknown ETCD_ variable causes a warning; those of etcdctl do not", () => {
    const result = read([], { ETCD_WHATEVER: "1", ETCDCTL_API: "3" });
    expect(result.kind === "start" && result.warnings).toEqual(["unrecognized environment variable: ETCD_WHATEVER"]);
  });

  test("an unknown flag exits with 2 and names the flag", () => {
    expect(read(["--no-such"])).toMatchObject({
      kind: "print",
      exitCode: 2,
      stderr: expect.stringMatching(/^flag provided but not defined: -no-such\n/),
    });
  });

  test("an invalid value exits with 2", () => {
    for (const [flag, value] of [
      ["heartbeat-interval", "fast"],
      ["pre-vote", "maybe"],
      ["watch-progress-notify-interval", "10"],
      ["initial-cluster-state", "old"],
    ] as const) {
      expect(read([`--${flag}=${value}`])).toMatchObject({
        kind: "print",
        exitCode: 2,
        stderr: expect.stringContaining(`invalid value "${value}" for flag -${flag}`),
      });
    }
    expect(read(["--name"])).toMatchObject({ exitCode: 2, stderr: expect.stringContaining("flag needs an argument") });
  });

  test("an unexpected argument exits with 1", () => {
    expect(read(["start"])).toMatchObject({ exitCode: 1, stderr: '"start" is not a valid flag\n' });
    for (const words of [
      ["--discovery-password", "a", "hush"],
      ["--discovery-user=ann:a", "-hush"],
    ])
      expect(read(words)).toMatchObject({
        stderr: expect.stringMatching(/^argument \d is not a valid flag; (?!.*hush)/s),
      });
  });

  test("version and help are printed on standard output", () => {
    expect(read(["--version"])).toMatchObject({ exitCode: 0, stdout: "etcd Version: x\n" });
    expect(read(["-h"])).toMatchObject({ exitCode: 0, stdout: expect.stringContaining("--initial-cluster ") });
  });
});

describe("meaning", () => {
  test("defaults are etcd's", () => {
    expect(flagsOf([])).toMatchObject({
      name: "default",
      dataDirectory: "default.etcd",
      listenClient: [{ host: "localhost", port: 2379 }],
      listenPeer: [{ host: "localhost", port: 2380 }],
      initialCluster: [{ name: "default", peerUrls: ["http://localhost:2380"] }],
      clusterToken: "etcd-cluster",
      clusterIsNew: true,
      backendCommitMs: 100,
      backendCommitWrites: 4_000,
      fsync: true,
      config: {
        tickMs: 100,
        electionTicks: 10,
        snapshotEntries: 10_000,
        preVote: true,
        requestBytesMax: 1_572_864,
        txnOperationsMax: 128,
        requestTimeoutMs: 7_000,
        quotaBytes: 2_147_483_648,
      },
    });
  });

  test("election ticks are the election timeout in heartbeats, and the request timeout follows it", () => {
    expect(flagsOf(["--heartbeat-interval", "20", "--election-timeout", "210"]).config).toMatchObject({
      tickMs: 20,
      electionTicks: 10,
      requestTimeoutMs: 5_420,
    });
  });

  test("a negative quota means unlimited", () => {
    expect(flagsOf(["--quota-backend-bytes=-1"]).config.quotaBytes).toBe(-1);
    expect(flagsOf(["--quota-backend-bytes=4096"]).config.quotaBytes).toBe(4096);
  });

  test("without --initial-cluster the cluster is this member at its advertised URLs", () => {
    expect(flagsOf(["--name", "n", "--initial-advertise-peer-urls", "http://h:1,http://h:2"]).initialCluster).toEqual([
      { name: "n", peerUrls: ["http://h:1", "http://h:2"] },
    ]);
  });

  test("durations are Go's", () => {
    expect(durationMs("1h30m")).toBe(5_400_000);
    expect(durationMs("1.5s")).toBe(1_500);
    expect(durationMs("250us")).toBe(0.25);
    expect(durationMs("0")).toBe(0);
    expect(durationMs("10")).toBeUndefined();
    expect(durationMs("ten ms")).toBeUndefined();
  });
});

describe("refusals", () => {
  const refusal = (...argv: string[]): string => {
    const result = read(argv);
    return result.kind === "refuse" ? result.error : `not refused: ${JSON.stringify(result)}`;
  };

  test("listen URLs for clients require advertised URLs", () => {
    expect(refusal("--listen-client-urls=http://127.0.0.1:1")).toBe(
      "--advertise-client-urls is required when --listen-client-urls is set explicitly",
    );
  });

  test("timing has rules", () => {
    expect(refusal("--heartbeat-interval=0")).toBe("--heartbeat-interval must be >0 (set to 0ms)");
    expect(refusal("--election-timeout=0")).toBe("--election-timeout must be >0 (set to 0ms)");
    expect(refusal("--election-timeout=499")).toBe(
      "--election-timeout[499ms] should be at least as 5 times as --heartbeat-interval[100ms]",
    );
    expect(refusal("--election-timeout=50001")).toBe(
      "--election-timeout[50001ms] is too long, and should be set less than 50000ms",
    );
  });

  test("URLs have a scheme, a host and a port, and nothing else", () => {
    expect(refusal("--listen-peer-urls=ftp://127.0.0.1:1")).toBe(
      "URL scheme must be http, https, unix, or unixs: ftp://127.0.0.1:1",
    );
    expect(refusal("--listen-peer-urls=http://127.0.0.1")).toBe(
      'URL address does not have the form "host:port": http://127.0.0.1',
    );
    expect(refusal("--listen-peer-urls=http://127.0.0.1:1/x")).toBe(
      "URL must not contain a path: http://127.0.0.1:1/x",
    );
    expect(refusal("--listen-peer-urls=unix://")).toBe("URL has no socket file: unix://");
    expect(refusal("--listen-peer-urls=")).toBe("no valid URLs given");
    expect(refusal("--listen-peer-urls=http://host:2379")).toBe("expected IP in URL for binding (http://host:2379)");
    expect(refusal("--advertise-client-urls=http://:2379")).toBe(
      '--advertise-client-urls "http://:2379" must be in the format "host:port", "unix:/path/to/socket" or "unixs:/path/to/socket" (unexpected empty host (http://:2379))',
    );
  });

  test("a list of URLs contains each once, and no empty item", () => {
    const twice = "http://127.0.0.1:1,http://127.0.0.1:1";
    const flags = flagsOf([`--listen-client-urls=${twice}`, "--advertise-client-urls=http://127.0.0.1:1"]);
    expect(flags.listenClient.map(({ url }) => url)).toEqual(["http://127.0.0.1:1"]);
    expect(flagsOf([`--listen-peer-urls=${twice}`]).listenPeer).toHaveLength(1);
    expect(refusal("--listen-peer-urls=http://127.0.0.1:1,")).toBe("URL scheme must be http, https, unix, or unixs: ");
  });

  test("other lists ignore empty items, as a template's loop leaves them", () => {
    const cluster = "--initial-cluster=,a=http://h:1,,b=http://h:2,";
    expect(flagsOf([cluster]).initialCluster).toEqual([
      { name: "a", peerUrls: ["http://h:1"] },
      { name: "b", peerUrls: ["http://h:2"] },
    ]);
    expect(flagsOf(["--cors=http://UI.example:8080/,https://ui.example:443,*"])).toMatchObject({
      corsOrigins: ["http://ui.example:8080", "https://ui.example", "*"],
    });
    expect(flagsOf(["--cors=a,,b,", "--log-outputs=stderr,"])).toMatchObject({
      corsOrigins: ["a", "b"],
      logOutputs: ["stderr"],
    });
  });

  test("0 selects the default where it does in etcd", () => {
    const names = ["auth-token-ttl", "compaction-batch-limit", "max-concurrent-streams", "snapshot-count"];
    const durations = ["backend-batch-interval", "watch-progress-notify-interval", "downgrade-check-time"];
    const flags = flagsOf([...names.map((name) => `--${name}=0`), ...durations.map((name) => `--${name}=0s`)]);
    expect({ ...flags, explicit: new Set() }).toEqual(flagsOf([]));
    expect(flagsOf(["--grpc-keepalive-timeout=0"]).keepaliveIntervalMs).toBe(0);
  });

  test("the error for a variable that a flag shadows hides its password", () => {
    expect(read(["--discovery-password=a"], { ETCD_DISCOVERY_PASSWORD: "hush" })).toMatchObject({
      error: expect.stringMatching(/ETCD_DISCOVERY_PASSWORD=xxxxx$/),
    });
  });

  test("an unsupported flag is accepted only with etcd's default", () => {
    expect(refusal("--discovery=http://d/1")).toBe(
      "--discovery=http://d/1 is not supported by this member: it needs a server of API v2; store the cluster size in any etcd and use --discovery-token and --discovery-endpoints",
    );
    expect(read(["--auto-compaction-retention=0", "--strict-reconfig-check", "--memory-mlock=false"]).kind).toBe(
      "start",
    );
  });
});

describe("TLS", () => {
  const client = ["--listen-client-urls=https://127.0.0.1:1", "--advertise-client-urls=https://127.0.0.1:1"];
  const refusal = (...argv: string[]): string => {
    const result = read(argv);
    return result.kind === "refuse" ? result.error : `not refused: ${JSON.stringify(result)}`;
  };

  test("flags and names that later releases of etcd do not accept cause its warnings", () => {
    const result = read(["--max-snapshots=10", "--v2-deprecation=gone", "--experimental-memory-mlock=false"]);
    expect(result).toMatchObject({
      kind: "start",
      warnings: [
        "--experimental-memory-mlock is deprecated, and etcd 3.7 refuses it. Use '--memory-mlock' instead.",
        "--max-snapshots is deprecated in 3.6 and will be decommissioned in 3.8.",
        "--v2-deprecation is deprecated and scheduled for removal in v3.8. The default value is enforced, ignoring user input.",
      ],
    });
  });

  test("an https URL needs a certificate, given or self-signed", () => {
    expect(refusal(...client)).toBe(
      "TLS key/cert (--cert-file, --key-file) must be provided for client url https://127.0.0.1:1 with HTTPS scheme",
    );
    expect(refusal("--listen-peer-urls=https://127.0.0.1:2")).toContain(
      "cannot listen on TLS for 127.0.0.1:2: KeyFile and CertFile are not presented",
    );
    expect(flagsOf([...client, "--auto-tls"]).listenClient).toMatchObject([{ secure: true, port: 1 }]);
    expect(flagsOf([...client, "--cert-file=c", "--key-file=k"]).clientTls).toMatchObject({ certFile: "c" });
  });

  test("a certificate without its key is refused", () => {
    expect(refusal("--cert-file=c")).toBe("KeyFile and CertFile must both be present[key: , cert: c]");
    expect(refusal("--peer-key-file=k")).toBe("KeyFile and CertFile must both be present[key: k, cert: ]");
  });

  test("an http URL beside certificates warns that they are not used", () => {
    const result = read(["--cert-file=c", "--key-file=k", "--client-cert-auth"]);
    expect(result.kind === "start" && result.warnings).toEqual([
      "scheme is HTTP while key and cert files are present; ignoring key and cert files (client-url http://localhost:2379)",
      "scheme is HTTP while --client-cert-auth is enabled; ignoring client cert auth for this URL (client-url http://localhost:2379)",
    ]);
  });

  test("versions and suites have rules", () => {
    expect(refusal("--tls-min-version=TLS1.3", "--tls-max-version=TLS1.2")).toBe(
      "min version (TLS1.3) is greater than max version (TLS1.2)",
    );
    expect(refusal("--tls-min-version=TLS1.3", "--cipher-suites=TLS_RSA_WITH_AES_128_CBC_SHA")).toBe(
      "cipher suites cannot be configured when only TLS1.3 is enabled",
    );
    expect(refusal("--cipher-suites=TLS_NO_SUCH")).toBe('unexpected TLS cipher suite "TLS_NO_SUCH"');
    expect(refusal("--tls-min-version=TLS1.0")).toContain('unexpected TLS version "TLS1.0" for --tls-min-version');
    expect(flagsOf(["--cipher-suites=TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256"]).clientTls.ciphers).toBe(
      "ECDHE-RSA-AES128-GCM-SHA256:TLS_AES_128_GCM_SHA256:TLS_AES_256_GCM_SHA384:TLS_CHACHA20_POLY1305_SHA256",
    );
  });

  test("allowed common names and host names exclude each other", () => {
    expect(refusal("--peer-cert-allowed-cn=a,b", "--peer-cert-allowed-hostname=h")).toBe(
      "AllowedCNs and AllowedHostnames are mutually exclusive (cns=[a b], hostnames=[h])",
    );
  });
});

describe("a first start", () => {
  const own = ["--name", "m1", "--initial-advertise-peer-urls", "http://h:1"];
  const problem = (cluster: string, ...more: string[]): string | undefined =>
    bootstrapProblem(flagsOf([...own, "--initial-cluster", cluster, ...more]));

  test("needs the own name in the list", () => {
    expect(problem("m2=http://h:2")).toBe(`couldn't find local name "m1" in the initial cluster configuration`);
  });

  test("needs every URL once", () => {
    expect(problem("m1=http://h:1,m2=http://h:1")).toBe(
      "initial cluster m1=http://h:1,m2=http://h:1 has duplicate url",
    );
  });

  test("needs the list and the advertised URLs to agree", () => {
    expect(problem("m1=http://h:9")).toBe(
      "--initial-cluster has http://h:9 but missing from --initial-advertise-peer-urls=http://h:1",
    );
    expect(
      bootstrapProblem(
        flagsOf([
          "--name=m1",
          "--initial-advertise-peer-urls=http://h:1,http://h:2",
          "--initial-cluster=m1=http://h:1",
        ]),
      ),
    ).toBe("--initial-advertise-peer-urls has http://h:2 but missing from --initial-cluster=m1=http://h:1");
  });

  test("needs a list that can be read", () => {
    expect(problem("m1=")).toBe('error setting up initial cluster: empty URL given for "m1"');
    expect(problem("m1=nonsense")).toBe(
      "error setting up initial cluster: URL scheme must be http, https, unix, or unixs: nonsense",
    );
    expect(problem("")).toBe("initial cluster unset and no discovery endpoints found");
  });

  test("accepts a valid list", () => {
    expect(problem("m1=http://h:1,m2=http://h:2")).toBeUndefined();
  });

  test("resolves host names before it compares the list with the advertised URLs", async () => {
    const addresses: { readonly [host: string]: readonly string[] } = { h: ["::1", "10.0.0.1"], other: ["10.0.0.2"] };
    const dns = { resolveSrv: async () => [], addressesOf: async (host: string) => addresses[host] ?? [] };
    const resolved = (cluster: string) =>
      resolvedBootstrapProblem(flagsOf([...own, "--initial-cluster", cluster]), dns);
    expect(await resolved("m1=http://10.0.0.1:1,m2=http://unknown:1")).toBeUndefined();
    expect(await resolved("m1=http://10.0.0.2:1")).toBe(problem("m1=http://10.0.0.2:1"));
    expect(await resolved("m1=http://other:1")).toBe(problem("m1=http://other:1"));
    expect(await resolved("m1=https://10.0.0.1:1")).toBe(problem("m1=https://10.0.0.1:1"));
  });
});

describe("identity", () => {
  test("ids are etcd's", () => {
    const single = memberIdFor(["http://127.0.0.1:24380"], "etcd-cluster");
    expect(hexOf(single)).toBe("b5179d13d0285315");
    expect(hexOf(clusterIdFor([single]))).toBe("534a021c215e0774");
    const first = memberIdFor(["http://127.0.0.1:23380"], "etcd-cluster");
    const second = memberIdFor(["http://127.0.0.1:23381"], "etcd-cluster");
    expect([first, second]).toEqual([7059799375513725458n, 6457751258351014977n]);
    expect(clusterIdFor([first, second])).toBe(11270658063120318877n);
    expect(clusterIdFor([second, first])).toBe(11270658063120318877n);
  });

  test("bootstrap members come in id order", () => {
    const members = bootstrapMembers(
      [
        { name: "a", peerUrls: ["http://127.0.0.1:23380"] },
        { name: "b", peerUrls: ["http://127.0.0.1:23381"] },
      ],
      "etcd-cluster",
    );
    expect(members.map((member) => member.memberId)).toEqual([6457751258351014977n, 7059799375513725458n]);
  });

  test("a directory of another member or cluster is refused, outdated flags are not", () => {
    const cluster = [
      { name: "m1", peerUrls: ["http://h:1"] },
      { name: "m2", peerUrls: ["http://h:2"] },
    ];
    const members = bootstrapMembers(cluster, "token");
    const stored: StoredIdentity = {
      memberId: memberIdFor(["http://h:1"], "token"),
      clusterId: clusterIdFor(members.map((member) => member.memberId)),
      name: "m1",
      clusterToken: "token",
      members,
      contacts: [],
      incarnation: 1,
    };
    const given = { name: "m1", clusterToken: "token", cluster };
    expect(foreignDirectory(stored, given)).toBeUndefined();
    expect(foreignDirectory(stored, { ...given, name: "m2" })).toContain('the data directory belongs to member "m1"');
    expect(foreignDirectory(stored, { ...given, clusterToken: "other" })).toContain(
      'with token "token", not to a cluster with token "other"',
    );
    // Restored with a generated token. The member's flags still contain the old one, which etcd accepts.
    expect(foreignDirectory({ ...stored, isRestored: true }, { ...given, clusterToken: "other" })).toBeUndefined();
    // A grown cluster or a renamed member: the directory decides.
    const grown = [...cluster, { name: "m3", peerUrls: ["http://h:3"] }];
    expect(foreignDirectory(stored, { ...given, cluster: grown })).toBeUndefined();
    const renamed = [{ name: "new", peerUrls: ["http://h:1"] }];
    expect(foreignDirectory(stored, { ...given, name: "new", cluster: renamed })).toBeUndefined();
  });
});
