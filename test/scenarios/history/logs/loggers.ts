/*
 * The ways in which servers log the error that ends them.
 */

/** What differs between two runs of one bug: the time, the process and the folder. */
export interface Run {
  readonly time: string;
  readonly pid: number;
  /** A logger's line is no part of a cause, so it differs as after an edit. That of a stack is always 12. */
  readonly line: number;
  readonly folder: string;
}

export const runs: readonly Run[] = [
  { time: "00:00:01", pid: 1, line: 12, folder: "/data" },
  { time: "17:45:59", pid: 40417, line: 131, folder: "/tmp/faultline-Xa7/n2" },
];

type Logger = (error: string, run: Run) => readonly string[];
const json = JSON.stringify;
const goStack = ({ line, folder }: Run, name = "main.apply") => [
  ...["", `goroutine ${line} [running]:`, `${name}(0xc0000${line})`, `\t${folder}/main.go:12 +0x1d`],
  ...["main.main()", `\t${folder}/main.go:9 +0x2`],
];

export const loggers: { readonly [name: string]: Logger } = {
  "Go's log": (error, { time }) => [`2026/01/01 ${time} ${error}`, `2026/01/01 ${time} server stopped`],
  "Go's log with a prefix and files": (error, { time, line }) => [
    `kv: 2026/01/01 ${time}.123456 main.go:${line}: ${error}`,
  ],
  "Go's log, with later work": (error, { time, pid }) =>
    [`error: ${error}`, `flushed ${pid} tables`, "bye"].map((text) => `2026/01/01 ${time} ${text}`),
  "Go's log, with a general fatal message": (error, { time }) =>
    [`error: ${error}`, "the supervisor cannot revive its worker"].map((text) => `2026/01/01 ${time} ${text}`),
  "Go's log, with a long shutdown": (error, { time }) =>
    [error, "stopping replication", "releasing the lock file", "left the cluster", "failed to deregister"].map(
      (text) => `2026/01/01 ${time} ${text}`,
    ),
  "go-multierror": (error, { time }) => [`2026/01/01 ${time} failed to open: 1 error occurred:`, `\t* ${error}`, ""],
  "zap's list of errors": (error) => [json({ level: "fatal", msg: "recovery failed", errors: [{ error }] })],
  "no logger": (error) => [`Error: ${error}`, "exit status 1"],
  "slog's default": (error, { time }) => [
    `2026/01/01 ${time} ERROR cannot go on err=${json(error)}`,
    `2026/01/01 ${time} INFO wrote the index`,
  ],
  "slog's text": (error, { time, line }) => [
    `time=2026-01-01T${time}.000Z level=ERROR source=/a/main.go:${line} msg="server failed" err=${json(error)}`,
    `time=2026-01-01T${time}.000Z level=INFO msg="released the lock"`,
  ],
  "slog's JSON": (error, { time }) => [
    json({ time: `2026-01-01T${time}Z`, level: "ERROR", msg: "stopping", err: error }),
  ],
  "zap's JSON": (error, { pid, line }) => [
    json({
      level: "fatal",
      ts: 1767225600 + pid,
      caller: `kv/main.go:${line}`,
      msg: "stopping",
      error,
      stacktrace: `main.run\n\t/a/main.go:12`,
    }),
  ],
  "zap's console": (error, { time, line }) => [
    `2026-01-01T${time}.000+0100\tFATAL\tkv/main.go:${line}\tstopping\t${json({ error })}`,
    ...["main.run", `\t/a/main.go:12`],
  ],
  "zap's panic": (error, run) => [
    json({ level: "panic", msg: "bad state", error }),
    "panic: bad state",
    ...goStack(run),
  ],
  "logrus' text": (error, { time }) => [`time="2026-01-01T${time}Z" level=fatal msg=exiting error=${json(error)}`],
  "logrus in a terminal": (error, { pid }) => [`\x1b[31mFATA\x1b[0m[${pid}] ${error}`],
  "zerolog's JSON": (error, { pid }) => [json({ level: "fatal", error, time: pid, message: "exiting" })],
  "zerolog's console": (error, { time, line }) => [
    `${time.slice(0, 5)}PM FTL main.go:${line} > exiting error=${json(error)}`,
  ],
  klog: (error, run) => [
    `F0101 ${run.time}.000123 ${String(run.pid).padStart(7)} main.go:${run.line}] ${error}`,
    ...goStack(run).slice(1),
  ],
  "hclog's text": (error, { time }) => [
    `2026-01-01T${time}.000Z [ERROR] agent: failed: error=${json(error)}`,
    `2026-01-01T${time}.000Z [INFO]  agent: Exit code: code=1`,
  ],
  "hclog's JSON": (error, { time }) => [json({ "@level": "error", "@message": "failed", "@timestamp": time, error })],
  NATS: (error, { time, pid }) => [`[${pid}] 2026/01/01 ${time}.123456 [FTL] ${error}`],
  "a panic": (error, run) => [`panic: ${error}`, ...goStack(run), "exit status 2"],
  "C's perror": (error, { pid }) => [`kv[${pid}]: ${error}`],
  "C++": (error) => ["terminate called after throwing an instance of 'std::runtime_error'", `  what():  ${error}`],
  Redis: (error, { time, pid }) => [
    `${pid}:M 01 Jan 2026 ${time}.123 # ${error}`,
    `${pid}:M 01 Jan 2026 ${time}.124 * Removing the pid file.`,
  ],
  "Rust's panic": (error) => [
    `thread 'main' panicked at src/log.rs:12:5:`,
    error,
    "note: run with `RUST_BACKTRACE=1` environment variable to display a backtrace",
  ],
  "Rust's older panic": (error) => [`thread 'worker-1' panicked at '${error}', src/log.rs:12:5`],
  "Rust's tracing": (error, { time }) => [`2026-01-01T${time}.123456Z ERROR kv::log: ${error}`],
  "Rust's env_logger": (error, { time }) => [`[2026-01-01T${time}Z ERROR kv::log] ${error}`],
  "Java's exception": (error) => [
    'Exception in thread "main" java.lang.RuntimeException: start failed',
    `\tat org.kv.Main.main(Main.java:12)`,
    `Caused by: java.io.IOException: ${error}`,
    ...[`\tat org.kv.Log.read(Log.java:12)`, "\t... 1 more"],
  ],
  log4j: (error, { time, line, pid }) => [
    `2026-01-01 ${time},123 [myid:${pid}] - ERROR [main:Main@${line}] - Unexpected exception, exiting abnormally`,
    `java.io.IOException: ${error}`,
    `\tat org.kv.Log.read(Log.java:12)`,
    `2026-01-01 ${time},124 [myid:${pid}] - ERROR [main:ServiceUtils@48] - Exiting JVM with code 1`,
  ],
  "Python's traceback": (error, { folder }) => [
    "Traceback (most recent call last):",
    ...[`  File "${folder}/kv.py", line 12, in apply`, "    raise RuntimeError(text)"],
    `RuntimeError: ${error}`,
  ],
  "Python's logging": (error) => [`CRITICAL:root:${error}`, "INFO:root:saved the state"],
  Node: (error, { folder }) => [
    ...[`file://${folder}/kv.mjs:12`, "  throw new Error(text);", "  ^", "", `Error: ${error}`],
    ...[`    at apply (file://${folder}/kv.mjs:12:9)`, "", "Node.js v20.20.2"],
  ],
};

/** Errors of the runtimes, which have the same words in every function. */
export const runtimes: { readonly [name: string]: Logger } = {
  Go: (name, run) => [
    "panic: runtime error: invalid memory address or nil pointer dereference",
    `[signal SIGSEGV: segmentation violation code=0x1 addr=0x0 pc=0x${run.pid}]`,
    ...goStack(run, `a.test/kv/store.(*Log).${name}`),
  ],
  "Go, in its library": (name, run) => [
    ...["panic: sync: negative WaitGroup counter", "", "goroutine 7 [running]:"],
    ...["sync.(*WaitGroup).Add(0x1)", "\tsync/waitgroup.go:62 +0x1", ...goStack(run, `main.${name}`).slice(2)],
  ],
  "Go's fatal error": (name, run) => ["fatal error: concurrent map writes", ...goStack(run, `main.${name}`)],
  Rust: (name) => [`thread 'main' panicked at src/${name}.rs:12:5:`, "called `Option::unwrap()` on a `None` value"],
  Java: (name) => ['Exception in thread "main" java.lang.NullPointerException', `\tat org.kv.Log.${name}(Log.java:12)`],
  Python: (name, { folder }) => [
    "Traceback (most recent call last):",
    `  File "${folder}/kv.py", line 12, in ${name}`,
    "KeyError: 7",
  ],
  Node: (name, { folder }) => ["TypeError: x is not a function", `    at ${name} (${folder}/kv.js:12:9)`],
};
