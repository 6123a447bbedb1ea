/*
 * Turns etcd's command line and environment into the settings of a member, or into an error message with an exit code.
 * It accesses neither the network nor the disk, except for a configuration file. Error messages are etcd's, because
 * operators and scripts match them.
 */
import { checkMemberConfig, defaultMemberConfig, type MemberConfig } from "../../../core/index.ts";
import { heapLimitBytes } from "../../../reports/host/heap-size.ts";
import type { LogFormat, LogLevel } from "../log/log.ts";
import type { LogRotation } from "../log/log-rotation.ts";
import { readConfigFile } from "./config-file.ts";
import { type MemberSources, memberSourcesOf } from "./discovery-flags.ts";
import { durationMs } from "./durations.ts";
import { ignoredFeatures } from "./feature-gates.ts";
import { FlagError, type FlagsEnd, refuse } from "./flag-error.ts";
import { type Environment, type Given, isWritten, readCommandLine, readEnvironment, switchOf } from "./flag-sources.ts";
import { type FlagName, type FlagRow, flagTable, formerFlags } from "./flag-table.ts";
import { type ClusterEntry, initialClusterOf } from "./initial-cluster.ts";
import { logRotationOf } from "./log-rotation-config.ts";
import { readMaintenanceFlags } from "./maintenance-flags.ts";
import { rangeErrorOf } from "./setting-flags.ts";
import { checkSchemes, flagsWithoutEffect, type TlsOptions, tlsOptionsOf } from "./tls-flags.ts";
import { readTokenOptions, type TokenOptions } from "./token-options.ts";
import { advertisedUrls, type ListenAddress, listenAddresses, listOf, originOf } from "./urls.ts";

/** Settings of a member. A source in `MemberSources` replaces `initialCluster` for a first start. */
export interface MemberFlags extends MemberSources {
  readonly name: string;
  readonly dataDirectory: string;
  /** The operator states that the directory is up to date, even if it is a copy. */
  readonly trustsDataDirectory: boolean;
  /** Separate directory for the log; undefined: in the data directory. */
  readonly walHome: string | undefined;
  readonly listenPeer: readonly ListenAddress[];
  readonly listenClient: readonly ListenAddress[];
  /** Separate ports for HTTP; empty: HTTP and gRPC share their ports. */
  readonly listenClientHttp: readonly ListenAddress[];
  /** Additional ports for metrics and health. They open before the member has joined a cluster. */
  readonly listenMetrics: readonly ListenAddress[];
  readonly clientTls: TlsOptions;
  readonly peerTls: TlsOptions;
  readonly advertisePeerUrls: readonly string[];
  readonly advertiseClientUrls: readonly string[];
  /** The parsed list. A problem matters only for a first start. */
  readonly initialCluster: readonly ClusterEntry[] | { readonly problem: string };
  readonly clusterIsNew: boolean;
  readonly clusterToken: string;
  readonly config: MemberConfig;
  readonly electionTimeoutMs: number;
  readonly backendCommitMs: number;
  readonly backendCommitWrites: number;
  /** Defragments at the start if this frees at least so many bytes; 0: never. */
  readonly bootDefragmentBytes: number;
  readonly concurrentCallsMax: number;
  readonly keepaliveIntervalMs: number;
  readonly keepaliveTimeoutMs: number;
  /** Minimum interval between pings of a client with open calls. */
  readonly keepaliveLeastMs: number;
  /** Timeouts of connections between members. */
  readonly peerTimeouts: { readonly readMs: number; readonly writeMs: number };
  /** Logs entries that take longer to apply. */
  readonly warnApplyMs: number;
  /** Logs unary calls that take longer. */
  readonly warnUnaryMs: number;
  readonly extensiveMetrics: boolean;
  /** Serves /v2. */
  readonly apiV2: boolean;
  /** Serves /debug/pprof. */
  readonly profiles: boolean;
  /** Serves the API as JSON below /v3. */
  readonly jsonGateway: boolean;
  readonly corsOrigins: readonly string[];
  readonly hostWhitelist: readonly string[];
  /** Starts a new cluster with only this member and its data. */
  readonly forceNewCluster: boolean;
  readonly fsync: boolean;
  readonly tokens: TokenOptions;
  /** Binary logarithm of the number of rounds. */
  readonly bcryptCost: number;
  readonly logLevel: LogLevel;
  readonly logOutputs: readonly string[];
  readonly logFormat: LogFormat;
  /** undefined: log files are not rotated. */
  readonly logRotation: LogRotation | undefined;
  /** Peer URL → "host:port" to connect to instead. */
  readonly peerDial: ReadonlyMap<string, string>;
  /** Flags that were set explicitly. */
  readonly explicit: ReadonlySet<FlagName>;
}

/** Minimum timeout of connections between members, as in etcd. */
export const peerTimeoutLeastMs = 5_000;

export type FlagsRead =
  { readonly kind: "start"; readonly flags: MemberFlags; readonly warnings: readonly string[] } | FlagsEnd;

export function readFlags(argv: readonly string[], environment: Environment, version: readonly string[]): FlagsRead {
  try {
    const { given, warnings } = readSources(argv, environment, version);
    const { flags, warnings: more } = interpretFlags(given);
    return { kind: "start", flags, warnings: [...warnings, ...deprecated(given, argv, environment), ...more] };
  } catch (error) {
    if (error instanceof FlagError) return error.result;
    throw error;
  }
}

/** @throws FlagError */
export function interpretFlags(given: Given): { readonly flags: MemberFlags; readonly warnings: readonly string[] } {
  const flags = interpret(given);
  return {
    flags,
    warnings: [...withoutEffect(given), ...schemeWarnings(flags), ...raisedTimeouts(given), ...growthWarnings(flags)],
  };
}

/** A client of API v2 cannot compact. A default retention would delete history that clients of API v3 may need. */
function growthWarnings({ apiV2, config }: MemberFlags): readonly string[] {
  if (!apiV2 || config.autoCompactionPeriodMs > 0 || config.autoCompactionRevisions > 0) return [];
  return [
    "--enable-v2 keeps each write until a compaction, even after its TTL, so the database will fill up; add --auto-compaction-retention=10m",
  ];
}

/** Reads the command line and the environment. If they name a configuration file, everything else is ignored. */
function readSources(
  argv: readonly string[],
  environment: Environment,
  version: readonly string[],
): { readonly given: Given; readonly warnings: readonly string[] } {
  const gone: string[] = [];
  const given = readCommandLine(argv, version, gone);
  const path = given.get("config-file") || environment["ETCD_CONFIG_FILE"] || "";
  if (path === "") return { warnings: [...gone, ...readEnvironment(given, environment)], given };
  const file = readConfigFile(path);
  // A configuration file cannot contain this flag. Drills use it for their proxies.
  const dial = given.get("peer-dial");
  if (dial !== undefined) file.given.set("peer-dial", dial);
  // etcd requires --advertise-client-urls only on the command line. With a file it uses the default.
  if (file.given.has("listen-client-urls") && !file.given.has("advertise-client-urls")) {
    file.given.set("advertise-client-urls", flagTable["advertise-client-urls"].standard);
  }
  const others = [...given.keys()].filter((name) => name !== "config-file" && name !== "peer-dial");
  const note = `loaded server configuration from ${path}, other configuration command line flags and environment variables will be ignored if provided`;
  const ignored = others.length === 0 ? "" : `: --${others.join(", --")}`;
  return { given: file.given, warnings: [`${note}${ignored}`, ...file.warnings] };
}

/** For etcd, 0 selects the default of these flags, so a generated configuration often has it. */
const defaultAtZero: ReadonlySet<FlagName> = new Set([
  "auth-token-ttl",
  "backend-batch-interval",
  "compaction-batch-limit",
  "max-concurrent-streams",
  "snapshot-count",
  "watch-progress-notify-interval",
  // etcd then makes no check. Here the same check also sets the cluster version.
  "downgrade-check-time",
]);
const isZero = (value: string): boolean => Number(value) === 0 || durationMs(value) === 0;

function interpret(given: Given): MemberFlags {
  refuseFixed(given);
  const text = (name: FlagName): string => {
    const value = given.get(name);
    return value === undefined || (defaultAtZero.has(name) && isZero(value)) ? flagTable[name].standard : value;
  };
  const whole = (name: FlagName): number => Number(text(name));
  const duration = (name: FlagName, standardMs: number): number =>
    Math.round(text(name) === "" ? standardMs : (durationMs(text(name)) ?? standardMs));

  const name = text("name");
  const listenPeer = listenAddresses(text("listen-peer-urls"));
  const listenClient = listenAddresses(text("listen-client-urls"));
  const listenClientHttp = optionalAddresses(text("listen-client-http-urls"));
  checkDistinct(listenClient, listenClientHttp);
  const advertisePeerUrls = advertisedUrls("initial-advertise-peer-urls", text("initial-advertise-peer-urls"));
  const advertiseClientUrls = advertisedUrls("advertise-client-urls", text("advertise-client-urls"));
  if (given.has("listen-client-urls") && !given.has("advertise-client-urls")) {
    refuse("--advertise-client-urls is required when --listen-client-urls is set explicitly");
  }
  const heartbeatMs = whole("heartbeat-interval");
  const electionTimeoutMs = whole("election-timeout");
  checkTiming(heartbeatMs, electionTimeoutMs);
  const quota = whole("quota-backend-bytes");
  const electionTicks = Math.floor(electionTimeoutMs / heartbeatMs);
  const tokens = readTokenOptions(text("auth-token")) ?? refuse("auth: invalid auth options");
  const maintenance = readMaintenanceFlags(text, (flag) => given.has(flag));
  if (typeof maintenance === "string") return refuse(maintenance);
  const config: MemberConfig = {
    ...defaultMemberConfig,
    tickMs: heartbeatMs,
    electionTicks,
    preVote: switchOf(text("pre-vote")) === true,
    soleVoterAtOnce: switchOf(text("initial-election-tick-advance")) === true,
    distrustDisk: switchOf(text("distrust-data-dir")) === true,
    promoteLearners: switchOf(text("promote-learners")) === true,
    leaseReads: switchOf(text("lease-reads")) === true,
    leaseAllowanceTicks: whole("lease-allowance-ticks"),
    snapshotEntries: whole("snapshot-count"),
    snapshotCatchUpEntries: whole("snapshot-catchup-entries"),
    catchUpBytesMax:
      whole("snapshot-catchup-bytes") ||
      Math.min(defaultMemberConfig.catchUpBytesMax, Math.floor(heapLimitBytes() / 4)),
    answerBytesMax: Math.floor(heapLimitBytes() / 4),
    segmentBytesMax: whole("wal-segment-bytes"),
    requestBytesMax: whole("max-request-bytes"),
    txnOperationsMax: whole("max-txn-ops"),
    requestTimeoutMs: 5_000 + 2 * electionTimeoutMs,
    watchProgressMs: Math.max(100, duration("watch-progress-notify-interval", 600_000)),
    ...maintenance,
    simpleTokens: tokens.kind === "simple",
    tokenTtlSeconds: whole("auth-token-ttl"),
    strictReconfig: switchOf(text("strict-reconfig-check")) === true,
    learnersMax: whole("max-learners"),
    quotaBytes: quota === 0 ? defaultMemberConfig.quotaBytes : quota < 0 ? -1 : quota,
  };
  const trustsDataDirectory = switchOf(text("trust-data-dir")) === true;
  if (trustsDataDirectory && config.distrustDisk)
    refuse("--trust-data-dir contradicts --distrust-data-dir; give only one");
  const wrong = checkMemberConfig(config);
  if (wrong !== undefined) refuse(rangeErrorOf(wrong));
  const logLevel = text("log-level");
  if (!isLogLevel(logLevel)) return refuse(`unrecognized level: "${logLevel}"`);
  checkOldStore(text("v2-deprecation"));
  checkFreelist(text("backend-bbolt-freelist-type"));
  const keepaliveTimeoutMs = duration("grpc-keepalive-timeout", 20_000);
  const logOutputs = listOf(text("log-outputs"));
  return {
    name,
    dataDirectory: text("data-dir") === "" ? `${name}.etcd` : text("data-dir"),
    trustsDataDirectory,
    walHome: text("wal-dir") || undefined,
    listenPeer,
    listenClient,
    listenClientHttp,
    listenMetrics: optionalAddresses(text("listen-metrics-urls")),
    clientTls: tlsOptionsOf(given, "client"),
    peerTls: tlsOptionsOf(given, "peer"),
    advertisePeerUrls,
    advertiseClientUrls,
    initialCluster: given.has("initial-cluster")
      ? initialClusterOf(text("initial-cluster"))
      : [{ name, peerUrls: advertisePeerUrls }],
    ...memberSourcesOf(given),
    clusterIsNew: text("initial-cluster-state") === "new",
    clusterToken: text("initial-cluster-token"),
    config,
    electionTimeoutMs,
    backendCommitMs: Math.max(1, duration("backend-batch-interval", 100)),
    backendCommitWrites: whole("backend-batch-limit") > 0 ? whole("backend-batch-limit") : 4_000,
    bootDefragmentBytes: whole("bootstrap-defrag-threshold-megabytes") * 1024 * 1024,
    concurrentCallsMax: whole("max-concurrent-streams"),
    keepaliveIntervalMs: keepaliveTimeoutMs > 0 ? duration("grpc-keepalive-interval", 7_200_000) : 0,
    keepaliveTimeoutMs,
    keepaliveLeastMs: duration("grpc-keepalive-min-time", 5_000) || grpcLeastMs,
    peerTimeouts: {
      readMs: Math.max(peerTimeoutLeastMs, duration("raft-read-timeout", peerTimeoutLeastMs)),
      writeMs: Math.max(peerTimeoutLeastMs, duration("raft-write-timeout", peerTimeoutLeastMs)),
    },
    warnApplyMs: duration("warning-apply-duration", 100),
    warnUnaryMs: duration("warning-unary-request-duration", 300),
    extensiveMetrics: metricsLevelOf(text("metrics")) === "extensive",
    apiV2: switchOf(text("enable-v2")) === true,
    profiles: switchOf(text("enable-pprof")) === true,
    jsonGateway: switchOf(text("enable-grpc-gateway")) === true,
    corsOrigins: listOf(text("cors")).map(originOf),
    hostWhitelist: listOf(text("host-whitelist")),
    forceNewCluster: switchOf(text("force-new-cluster")) === true,
    fsync: switchOf(text("unsafe-no-fsync")) !== true,
    tokens,
    bcryptCost: bcryptCostOf(whole("bcrypt-cost")),
    logLevel,
    logOutputs,
    logFormat: logFormatOf(text("log-format")),
    logRotation:
      switchOf(text("enable-log-rotation")) === true
        ? rotationOf(text("log-rotation-config-json"), logOutputs)
        : undefined,
    peerDial: peerDialOf(text("peer-dial")),
    explicit: new Set(given.keys()),
  };
}

/** Warns about flags and former names that later releases of etcd do not accept. */
function deprecated(given: Given, argv: readonly string[], environment: Environment): string[] {
  const warnings = Object.entries(formerFlags)
    .filter(([former]) => isWritten(former, argv, environment))
    .map(([former, name]) => `--${former} is deprecated, and etcd 3.7 refuses it. Use '--${name}' instead.`);
  if (given.has("max-snapshots"))
    warnings.push("--max-snapshots is deprecated in 3.6 and will be decommissioned in 3.8.");
  if (given.has("v2-deprecation")) {
    warnings.push(
      "--v2-deprecation is deprecated and scheduled for removal in v3.8. The default value is enforced, ignoring user input.",
    );
  }
  return warnings;
}

/** Warns about timeouts below the minimum. */
function raisedTimeouts(given: Given): string[] {
  return (["raft-read-timeout", "raft-write-timeout"] as const)
    .filter((name) => (durationMs(given.get(name) ?? "") ?? peerTimeoutLeastMs) < peerTimeoutLeastMs)
    .map((name) => `${name} increased to minimum value: ${peerTimeoutLeastMs / 1_000}s`);
}

/** @throws FlagError if an https URL has no certificate */
function schemeWarnings({
  listenClient,
  listenClientHttp,
  listenMetrics,
  listenPeer,
  clientTls,
  peerTls,
}: MemberFlags): string[] {
  const urls = (addresses: readonly ListenAddress[]): string[] => addresses.map(({ url }) => url);
  // Metrics may be served without TLS even if clients need TLS. With https they use the certificate of the client port.
  if (listenMetrics.some(({ secure }) => secure) && clientTls.certFile === "" && !clientTls.autoTls)
    refuse("client TLS key/cert (--cert-file, --key-file) must be provided for metrics secure url");
  return [
    ...checkSchemes(urls(listenPeer), peerTls),
    ...checkSchemes(urls([...listenClient, ...listenClientHttp]), clientTls),
    ...flagsWithoutEffect(peerTls),
    ...flagsWithoutEffect(clientTls),
  ];
}

/** grpc-go's default minimum interval. */
const grpcLeastMs = 300_000;

/** Accepted for compatibility; this member has no separate v2 store. */
const oldStoreStages = ["not-yet", "write-only", "write-only-skip-check", "write-only-drop-data", "gone"];

function checkOldStore(stage: string): void {
  if (!oldStoreStages.includes(stage))
    refuse(`--v2-deprecation must be one of ${oldStoreStages.join(", ")}, not "${stage}"`);
}

/** Accepted for compatibility; the choice only concerns bbolt. */
function checkFreelist(type: string): void {
  if (type !== "array" && type !== "map") refuse(`--backend-bbolt-freelist-type must be array or map, not "${type}"`);
}

function logFormatOf(text: string): LogFormat {
  return text === "json" || text === "console" ? text : refuse(`--log-format must be json or console, not "${text}"`);
}

function rotationOf(text: string, outputs: readonly string[]): LogRotation {
  const files = outputs.filter((output) => !["default", "stderr", "stdout"].includes(output));
  if (files.length !== 1) {
    refuse("--log-outputs requires a single file path when --enable-log-rotation is set");
  }
  const rotation = logRotationOf(text);
  return typeof rotation === "string" ? refuse(rotation) : rotation;
}

const optionalAddresses = (text: string): ListenAddress[] => (text === "" ? [] : listenAddresses(text));

function checkDistinct(grpc: readonly ListenAddress[], http: readonly ListenAddress[]): void {
  const both = http.find(({ url }) => grpc.some((other) => other.url === url));
  if (both === undefined) return;
  refuse(`cannot bind both --listen-client-urls and --listen-client-http-urls on the same url ${both.url}`);
}

function metricsLevelOf(text: string): "basic" | "extensive" {
  return text === "basic" || text === "extensive"
    ? text
    : refuse(`--metrics must be basic or extensive, not "${text}"`);
}

/** Values outside bcrypt's range select the default, as in etcd. */
const bcryptCostOf = (cost: number): number => (cost >= 4 && cost <= 31 ? cost : 10);

function refuseFixed(given: Given): void {
  for (const text of changedFlags(given, "fixed", "is not supported by this member")) refuse(text);
}

/** Warns about flags and features that this member ignores. */
const withoutEffect = (given: Given): string[] => [
  ...changedFlags(given, "ignored", "has no effect"),
  ...ignoredFeatures(given.get("feature-gates") ?? ""),
];

/** Describes the flags with this support whose value is not the default. */
function changedFlags(given: Given, support: FlagRow["support"], what: string): string[] {
  return [...given].flatMap(([name, value]) => {
    const row = flagTable[name];
    const isDefault = row.kind === "switch" ? switchOf(value) === switchOf(row.standard) : value === row.standard;
    return row.support !== support || isDefault ? [] : [`--${name}=${value} ${what}: ${row.meaning}`];
  });
}

function checkTiming(heartbeatMs: number, electionTimeoutMs: number): void {
  if (heartbeatMs <= 0) refuse(`--heartbeat-interval must be >0 (set to ${heartbeatMs}ms)`);
  if (electionTimeoutMs <= 0) refuse(`--election-timeout must be >0 (set to ${electionTimeoutMs}ms)`);
  if (5 * heartbeatMs > electionTimeoutMs) {
    refuse(
      `--election-timeout[${electionTimeoutMs}ms] should be at least as 5 times as --heartbeat-interval[${heartbeatMs}ms]`,
    );
  }
  if (electionTimeoutMs > 50_000) {
    refuse(`--election-timeout[${electionTimeoutMs}ms] is too long, and should be set less than 50000ms`);
  }
}

const isLogLevel = (text: string): text is LogLevel =>
  ["debug", "info", "warn", "error", "panic", "fatal"].includes(text);

function peerDialOf(text: string): ReadonlyMap<string, string> {
  const dial = new Map<string, string>();
  for (const item of listOf(text)) {
    const equals = item.indexOf("=");
    if (equals < 0) refuse(`--peer-dial must be a list of URL=host:port pairs, not "${item}"`);
    dial.set(item.slice(0, equals), item.slice(equals + 1));
  }
  return dial;
}
