/*
 * All flags of etcd and their support by this member. A `used` flag has an effect. An `ignored` flag has none, and
 * another value than its default causes a warning. A `fixed` flag is accepted only with its default value, because a
 * member that ignored it would do something else than the operator asked for.
 */

export type FlagKind = "text" | "switch" | "whole" | "duration" | "list";

export interface FlagRow {
  readonly kind: FlagKind;
  readonly standard: string;
  readonly support: "used" | "ignored" | "fixed";
  /** Help text. For other flags than used ones: why they have no effect, and what to do instead. */
  readonly meaning: string;
}

const rowWith =
  (support: FlagRow["support"]) =>
  (kind: FlagKind, standard: string, meaning: string): FlagRow => ({ kind, standard, support, meaning });
const used = rowWith("used");
const ignored = rowWith("ignored");
const fixed = rowWith("fixed");

const noOldDiscovery =
  "it needs a server of API v2; store the cluster size in any etcd and use --discovery-token and --discovery-endpoints";
const noTracer = "tracing is not available; --metrics=extensive measures the duration of calls";

export const flagTable = {
  // Member.
  name: used("text", "default", "Name of this member; it must match its entry in --initial-cluster."),
  "data-dir": used("text", "", "Data directory. Empty: <name>.etcd in the working directory."),
  "wal-dir": used(
    "text",
    "",
    "Separate directory for the log, for example on another disk. Empty: in the data directory.",
  ),
  "snapshot-count": used("whole", "10000", "Number of applied entries between two compactions of the log."),
  "snapshot-catchup-entries": used(
    "whole",
    "5000",
    "Number of entries that a compaction of the log keeps for slow followers.",
  ),
  "heartbeat-interval": used("whole", "100", "Milliseconds between heartbeats of the leader. This is one Raft tick."),
  "election-timeout": used(
    "whole",
    "1000",
    "Milliseconds without a leader before an election. At least 5 heartbeat intervals.",
  ),
  "initial-election-tick-advance": used(
    "switch",
    "true",
    "A sole voter, or a new cluster, elects its leader immediately at the start. False: only after an election timeout.",
  ),
  "listen-peer-urls": used("list", "http://localhost:2380", "Listen URLs for other members."),
  "listen-client-urls": used("list", "http://localhost:2379", "Listen URLs for clients, for gRPC and HTTP."),
  "listen-client-http-urls": used(
    "list",
    "",
    "Separate listen URLs for HTTP. --listen-client-urls then serves only gRPC.",
  ),
  "max-snapshots": used(
    "whole",
    "5",
    "Maximum number of snapshot files. This member keeps none, so the flag has no effect.",
  ),
  "max-wals": used(
    "whole",
    "5",
    "Maximum number of obsolete log files. This member keeps none, so the flag has no effect.",
  ),
  "quota-backend-bytes": used(
    "whole",
    "0",
    "Size of the backend in bytes at which writes are refused. 0: 2 GiB. Negative: unlimited.",
  ),
  "backend-batch-interval": used("duration", "", "Maximum time between two commits of the backend. Empty: 100ms."),
  "backend-batch-limit": used(
    "whole",
    "0",
    "Maximum number of writes between two commits of the backend. 0: 4000, because a commit delays heartbeats.",
  ),
  "backend-bbolt-freelist-type": used("text", "map", "array or map. No effect: the backend is LMDB, not bbolt."),
  "max-txn-ops": used("whole", "128", "Maximum number of operations in a transaction."),
  "max-request-bytes": used("whole", "1572864", "Maximum size of a replicated request in bytes."),
  "max-concurrent-streams": used("whole", "4294967295", "Maximum number of concurrent calls on one client connection."),
  "grpc-keepalive-min-time": used(
    "duration",
    "5s",
    "Minimum interval between keep-alive pings of a client with open calls. A client that pings more often is disconnected. 0: 5m.",
  ),
  "grpc-keepalive-interval": used("duration", "2h", "Idle time after which the member pings a client. 0: never."),
  "grpc-keepalive-timeout": used(
    "duration",
    "20s",
    "Time after which an unanswered ping closes the connection. 0: no pings.",
  ),
  "socket-reuse-port": ignored(
    "switch",
    "false",
    "Node cannot share a port between processes; give each member its own port",
  ),
  "socket-reuse-address": used(
    "switch",
    "false",
    "Bind an address while old connections to it are still closing. This is always enabled.",
  ),
  "enable-grpc-gateway": used("switch", "true", "Serve the API as JSON over HTTP below /v3."),
  "raft-read-timeout": used(
    "duration",
    "5s",
    "Close a connection from another member if nothing arrives for this long. At least 5s.",
  ),
  "raft-write-timeout": used(
    "duration",
    "5s",
    "Close a connection to another member if it reads nothing for this long. At least 5s.",
  ),
  "memory-mlock": ignored("switch", "false", "Node cannot lock its memory; disable swap on the machine"),
  "feature-gates": used("text", "", "Enable or disable features: A=true,B=false."),
  "experimental-enable-lease-checkpoint": used(
    "switch",
    "false",
    "Replicate the remaining time of long leases for the next leader. Same as --feature-gates LeaseCheckpoint=true.",
  ),
  "experimental-enable-lease-checkpoint-persist": used(
    "switch",
    "false",
    "Store these times on disk. This is always done if there are any.",
  ),
  "max-learners": used("whole", "1", "Maximum number of learners in the cluster."),
  "bootstrap-defrag-threshold-megabytes": used(
    "whole",
    "0",
    "Defragment the backend at the start if this frees at least so many MiB. 0: never.",
  ),
  "warning-apply-duration": used("duration", "100ms", "Log and count entries that take longer to apply."),
  "warning-unary-request-duration": used("duration", "300ms", "Log unary calls that take longer."),
  "watch-progress-notify-interval": used("duration", "10m", "Interval of progress notifications to idle watchers."),
  "compaction-batch-limit": used(
    "whole",
    "1000",
    "Most revisions that one step of a compaction examines. The budget of a step may allow fewer.",
  ),
  "compaction-sleep-interval": ignored(
    "duration",
    "10ms",
    "a compaction shares each step with the calls of clients, and needs no pause",
  ),
  "corrupt-check-time": used(
    "duration",
    "0s",
    "Interval at which the leader compares the hashes of all members. 0: never.",
  ),
  "compact-hash-check-time": used(
    "duration",
    "1m",
    "Interval at which hashes of compactions are compared, with --feature-gates CompactHashCheck=true.",
  ),
  "experimental-initial-corrupt-check": used(
    "switch",
    "false",
    "Compare hashes with the other members before serving clients. Same as --feature-gates InitialCorruptCheck=true.",
  ),
  "experimental-compact-hash-check-enabled": used(
    "switch",
    "false",
    "Compare hashes of compactions. Same as --feature-gates CompactHashCheck=true.",
  ),
  "downgrade-check-time": used(
    "duration",
    "5s",
    "Interval at which the leader checks the versions of all members, to set the cluster version and to finish a downgrade.",
  ),
  // Clustering.
  "initial-advertise-peer-urls": used(
    "list",
    "http://localhost:2380",
    "Peer URLs of this member that other members connect to.",
  ),
  "initial-cluster": used("text", "default=http://localhost:2380", "Members of a new cluster: n1=url,n2=url,…"),
  "initial-cluster-state": used("text", "new", "new: create the cluster. existing: join a running cluster."),
  "initial-cluster-token": used(
    "text",
    "etcd-cluster",
    "Part of the cluster id and member ids, so that members of different clusters cannot connect.",
  ),
  "advertise-client-urls": used("list", "http://localhost:2379", "Client URLs of this member that clients connect to."),
  discovery: fixed("text", "", noOldDiscovery),
  "discovery-proxy": ignored("text", "", noOldDiscovery),
  "discovery-token": used("text", "", "Token of a registry in another etcd that lists the members of a new cluster."),
  "discovery-endpoints": used("list", "", "Endpoints of that etcd. Replaces --initial-cluster."),
  "discovery-dial-timeout": used("duration", "2s", "Timeout for connecting to the registry."),
  "discovery-request-timeout": used("duration", "5s", "Timeout for a request to the registry."),
  "discovery-keepalive-time": used("duration", "2s", "Idle time after which the connection to the registry is pinged."),
  "discovery-keepalive-timeout": used("duration", "6s", "Time after which an unanswered ping closes that connection."),
  "discovery-insecure-transport": used(
    "switch",
    "true",
    "Connect to the registry without TLS, unless a URL or certificate requires it.",
  ),
  "discovery-insecure-skip-tls-verify": used("switch", "false", "Accept any certificate of the registry."),
  "discovery-cert": used("text", "", "Client certificate for the registry, in PEM format."),
  "discovery-key": used("text", "", "Private key of that certificate."),
  "discovery-cacert": used("text", "", "Trusted authority for the registry's certificate, in PEM format."),
  "discovery-user": used("text", "", "User for the registry: name, or name:password."),
  "discovery-password": used("text", "", "Password of that user."),
  "discovery-fallback": ignored("text", "exit", "the proxy of release 2 is not available; omit the flag"),
  "discovery-srv": used(
    "text",
    "",
    "Domain whose SRV records list the members of a new cluster. Replaces --initial-cluster.",
  ),
  "discovery-srv-name": used("text", "", "Suffix of the service name for --discovery-srv."),
  "strict-reconfig-check": used("switch", "true", "Refuse membership changes that could lose the quorum."),
  "pre-vote": used("switch", "true", "Check whether an election can be won before increasing the term."),
  "auto-compaction-retention": used(
    "text",
    "0",
    "History that automatic compaction keeps: hours or a duration in mode periodic, revisions in mode revision. 0: off.",
  ),
  "auto-compaction-mode": used("text", "periodic", "periodic or revision."),
  "enable-v2": used("switch", "false", "Serve API v2 below /v2. Its keys are stored as v3 keys below /_v2/."),
  "v2-deprecation": used(
    "text",
    "write-only",
    "not-yet, write-only, write-only-drop-data or gone. No effect: this member has no separate v2 store.",
  ),
  // Security.
  "cert-file": used("text", "", "Certificate of the client port, in PEM format. Reloaded when it changes."),
  "key-file": used("text", "", "Private key of that certificate."),
  "client-cert-file": used(
    "text",
    "",
    "Client certificate for etcd's calls to itself. This member makes none; it only checks the pair.",
  ),
  "client-key-file": used("text", "", "Private key of that certificate."),
  "client-cert-auth": used(
    "switch",
    "false",
    "Require client certificates signed by --trusted-ca-file. The common name is the user.",
  ),
  "client-crl-file": used("text", "", "Revocation list for client certificates, in PEM or DER format."),
  "client-cert-allowed-hostname": used(
    "list",
    "",
    "Accept only client certificates that are valid for one of these host names.",
  ),
  "trusted-ca-file": used("text", "", "Trusted authority for client certificates. Clients must then present one."),
  "auto-tls": used(
    "switch",
    "false",
    "Create a self-signed certificate for the client port if --cert-file is not given.",
  ),
  "peer-cert-file": used("text", "", "Certificate of the peer port and of connections to other members."),
  "peer-key-file": used("text", "", "Private key of that certificate."),
  "peer-client-cert-file": used("text", "", "Certificate of connections to other members. Empty: --peer-cert-file."),
  "peer-client-key-file": used("text", "", "Private key of that certificate."),
  "peer-client-cert-auth": used("switch", "false", "Require peer certificates signed by --peer-trusted-ca-file."),
  "peer-trusted-ca-file": used("text", "", "Trusted authority for peer certificates."),
  "peer-auto-tls": used(
    "switch",
    "false",
    "Create a self-signed certificate for the peer port if --peer-cert-file is not given, and accept any peer certificate.",
  ),
  "peer-crl-file": used("text", "", "Revocation list for peer certificates, in PEM or DER format."),
  "peer-cert-allowed-cn": used("list", "", "Accept only peer certificates with one of these common names."),
  "peer-cert-allowed-hostname": used(
    "list",
    "",
    "Accept only peer certificates that are valid for one of these host names.",
  ),
  "peer-skip-client-san-verification": used(
    "switch",
    "false",
    "Accept peer certificates from addresses that they are not valid for.",
  ),
  "self-signed-cert-validity": used("whole", "1", "Validity of self-signed certificates in years."),
  "cipher-suites": used("list", "", "Cipher suites of TLS 1.2 by their IANA names. Empty: Node's default."),
  "tls-min-version": used("text", "TLS1.2", "TLS1.2 or TLS1.3."),
  "tls-max-version": used("text", "", "TLS1.2 or TLS1.3. Empty: the newest version."),
  cors: used("list", "", "Origins of the web pages that may use this member, such as https://ui.example. *: all."),
  "host-whitelist": used(
    "list",
    "*",
    "Host names that HTTP clients without TLS may use. *: all, but a browser only an advertised one.",
  ),
  "auth-token": used(
    "text",
    "simple",
    "Type of authentication tokens: simple, or jwt,sign-method=RS256,pub-key=FILE,priv-key=FILE,ttl=5m.",
  ),
  "bcrypt-cost": used("whole", "10", "Cost of password hashes: binary logarithm of the number of rounds, 4 to 31."),
  "auth-token-ttl": used("whole", "300", "Seconds after which an unused simple token expires."),
  // Logging, monitoring, unsafe.
  logger: ignored("text", "zap", "the log has only the format of zap"),
  "log-outputs": used("list", "default", "default or stderr, stdout, or file names."),
  "log-level": used("text", "info", "debug, info, warn, error, panic or fatal."),
  "log-format": used("text", "json", "json, or console (separated by tabs)."),
  "enable-log-rotation": used("switch", "false", "Rotate the log file when it is full."),
  "log-rotation-config-json": used(
    "text",
    '{"maxsize": 100, "maxage": 0, "maxbackups": 0, "localtime": false, "compress": false}',
    "Settings for log rotation: maxsize in MiB, maxage in days, maxbackups, localtime, compress.",
  ),
  metrics: used("text", "basic", "basic, or extensive (adds the duration of each call)."),
  "listen-metrics-urls": used("list", "", "Additional listen URLs for metrics and health."),
  "enable-pprof": used("switch", "false", "Serve profiles of this process below /debug/pprof, in V8's formats."),
  "enable-distributed-tracing": ignored("switch", "false", noTracer),
  "distributed-tracing-address": ignored("text", "localhost:4317", noTracer),
  "distributed-tracing-service-name": ignored("text", "etcd", noTracer),
  "distributed-tracing-instance-id": ignored("text", "", noTracer),
  "distributed-tracing-sampling-rate": ignored("whole", "0", noTracer),
  "force-new-cluster": used(
    "switch",
    "false",
    "Recover after a permanent loss of the majority: start a cluster with this member's data and no other members. Use it for one start only.",
  ),
  "unsafe-no-fsync": used(
    "switch",
    "false",
    "Never sync the log to disk. A power loss may then lose acknowledged writes.",
  ),
  "config-file": used("text", "", "Read all flags from this YAML or JSON file. Other flags and variables are ignored."),
  // Flags that etcd does not have.
  "lease-reads": used(
    "switch",
    "false",
    "Not in etcd. Serve linearizable reads from the leader without a round trip while its lease lasts. Safe only while clock drift between members is below (allowance − 1) / ticks of an election timeout, and no machine is suspended together with its clock. Set it on all members.",
  ),
  "distrust-data-dir": used(
    "switch",
    "false",
    "Not in etcd. Treat the data directory as an old copy at every start: count towards a quorum only after enough other voters have answered (of three members: both). Protects against rollbacks of whole disks, which leave no trace in the files. Does not cover a snapshot with memory, after which the process continues without a start.",
  ),
  "trust-data-dir": used(
    "switch",
    "false",
    "Not in etcd. Take a copied data directory for up to date, and do not wait for further voters. If it is not, acknowledged writes can be lost.",
  ),
  "promote-learners": used(
    "switch",
    "false",
    "Not in etcd. Promote learners automatically, one at a time, once they have caught up.",
  ),
  "lease-allowance-ticks": used(
    "whole",
    "2",
    "Not in etcd. Heartbeat intervals by which the lease of --lease-reads is shorter than the election timeout.",
  ),
  "lease-checkpoint-interval": used(
    "duration",
    "5m",
    "Not in etcd. Interval between checkpoints of a lease. Leases with less time left have none.",
  ),
  "snapshot-catchup-bytes": used(
    "whole",
    "0",
    "Not in etcd. Upper limit for the log entries that a leader keeps, in memory and on disk, for followers that respond but lag. 0: a quarter of the heap limit, at most 1 GiB.",
  ),
  "wal-segment-bytes": used(
    "whole",
    "64000000",
    "Not in etcd. Size at which the log begins a new file. Drills use small files, so that faults meet their creation and removal.",
  ),
  "peer-dial": used(
    "list",
    "",
    "Not in etcd. Pairs URL=host:port: connect to this address instead of the peer URL. For drills with a proxy.",
  ),
} as const satisfies { readonly [flag: string]: FlagRow };

/** Former names of flags. */
export const formerFlags: { readonly [former: string]: FlagName } = {
  "experimental-compact-hash-check-time": "compact-hash-check-time",
  "experimental-compaction-batch-limit": "compaction-batch-limit",
  "experimental-compaction-sleep-interval": "compaction-sleep-interval",
  "experimental-bootstrap-defrag-threshold-megabytes": "bootstrap-defrag-threshold-megabytes",
  "experimental-corrupt-check-time": "corrupt-check-time",
  "experimental-distributed-tracing-address": "distributed-tracing-address",
  "experimental-distributed-tracing-instance-id": "distributed-tracing-instance-id",
  "experimental-distributed-tracing-sampling-rate": "distributed-tracing-sampling-rate",
  "experimental-distributed-tracing-service-name": "distributed-tracing-service-name",
  "experimental-enable-distributed-tracing": "enable-distributed-tracing",
  "experimental-max-learners": "max-learners",
  "experimental-memory-mlock": "memory-mlock",
  "experimental-peer-skip-client-san-verification": "peer-skip-client-san-verification",
  "experimental-snapshot-catchup-entries": "snapshot-catchup-entries",
  "experimental-warning-apply-duration": "warning-apply-duration",
  "experimental-warning-unary-request-duration": "warning-unary-request-duration",
  "experimental-watch-progress-notify-interval": "watch-progress-notify-interval",
};

const noProxy = "release 3.6 has no proxy; omit the flag, and give clients the endpoints of all members";
/** Flags of releases before 3.6 without a successor of the same meaning. They cause a warning. */
export const goneFlags: { readonly [gone: string]: { readonly kind: FlagKind; readonly why: string } } = {
  proxy: { kind: "text", why: noProxy },
  "proxy-dial-timeout": { kind: "whole", why: noProxy },
  "proxy-failure-wait": { kind: "whole", why: noProxy },
  "proxy-read-timeout": { kind: "whole", why: noProxy },
  "proxy-refresh-interval": { kind: "whole", why: noProxy },
  "proxy-write-timeout": { kind: "whole", why: noProxy },
  "experimental-enable-v2v3": { kind: "text", why: "use --enable-v2, which keeps its keys below /_v2/" },
  debug: { kind: "switch", why: "use --log-level=debug" },
  "log-package-levels": { kind: "text", why: "use --log-level" },
  "log-output": { kind: "text", why: "use --log-outputs" },
  "experimental-backend-bbolt-freelist-type": { kind: "text", why: "the backend is LMDB, not bbolt; omit the flag" },
};

export type FlagName = keyof typeof flagTable;

export const isFlagName = (name: string): name is FlagName => Object.hasOwn(flagTable, name);
