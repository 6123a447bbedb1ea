/*
 * The commands `check perf` (is the cluster fast enough for a load?) and `check datascale` (how much memory does a
 * number of keys need?). Both write below a prefix that must be empty, and delete their keys afterwards, also when
 * interrupted.
 */

import { randomBytes } from "node:crypto";
import { KV, Maintenance } from "../../../core/wire/gen/etcdserverpb/rpc_pb.ts";
import { Progress } from "../../../reports/host/command.ts";
import { onFirstSignal } from "../../../reports/host/signals.ts";
import { CtlError, ctlExit } from "../failure.ts";
import { bytesOf } from "../raw-text.ts";
import type { CtlCommand } from "./command.ts";
import { type LoadOptions, type LoadResult, runLoad } from "./load.ts";
import { type RangeFlags, rangeOf } from "./operands.ts";
import { write } from "./print.ts";
import type { Session } from "./session.ts";

export interface PerfLoad {
  readonly writesPerSecond: number;
  readonly clients: number;
}
export interface DataLoad {
  readonly keys: number;
  readonly clients: number;
}
const perfLoads: { readonly [name: string]: PerfLoad } = {
  s: { writesPerSecond: 150, clients: 50 },
  m: { writesPerSecond: 1_000, clients: 200 },
  l: { writesPerSecond: 8_000, clients: 500 },
  xl: { writesPerSecond: 15_000, clients: 1_000 },
};
const dataLoads: { readonly [name: string]: DataLoad } = {
  s: { keys: 10_000, clients: 50 },
  m: { keys: 100_000, clients: 200 },
  l: { keys: 1_000_000, clients: 500 },
  xl: { keys: 3_000_000, clients: 1_000 },
};
const longNames: { readonly [name: string]: string } = { small: "s", medium: "m", large: "l", xLarge: "xl" };

const perfSeconds = 60;
const perfKeyBytes = 256;
const valueBytes = 1024;
const slowestSecondsMax = 0.5;
const deviationSecondsMax = 0.1;
const throughputShare = 0.9;

interface CheckFlags {
  readonly load: string;
  readonly prefix: string;
  readonly autoCompact?: boolean;
  readonly autoDefrag?: boolean;
}

export function addCheckVerbs(program: CtlCommand): void {
  const check = program.command("check").description("measure whether a cluster can handle a load");
  const withFlags = (command: CtlCommand, prefix: string): CtlCommand =>
    command
      .option("--load <size>", "size of the load: s, m, l or xl", "s")
      .option("--prefix <prefix>", "prefix of the keys that the check writes; it must be empty", prefix)
      .option("--auto-compact", "compact the history afterwards")
      .option("--auto-defrag", "defragment all endpoints afterwards");
  withFlags(check.command("perf"), "/etcdctl-check-perf/")
    .description("write 150, 1000, 8000 or 15000 keys per second for 60 seconds, then check throughput and latency")
    .withSession((session, flags: CheckFlags) => checkPerf(session, flags, loadOf(perfLoads, flags.load), perfSeconds));
  withFlags(check.command("datascale"), "/etcdctl-check-datascale/")
    .description(
      "write 10,000, 100,000, 1 million or 3 million keys of 1 KiB and print how much memory the member needs for them",
    )
    .withSession((session, flags: CheckFlags) => checkDataScale(session, flags, loadOf(dataLoads, flags.load)));
}

function loadOf<Load>(loads: { readonly [name: string]: Load }, name: string): Load {
  const load = loads[Object.hasOwn(longNames, name) ? (longNames[name] ?? name) : name];
  if (load === undefined)
    throw new CtlError(`unknown load option ${name}; use ${Object.keys(loads).join(", ")}`, ctlExit.badFeature);
  return load;
}

/** @returns the exit code */
export async function checkPerf(
  session: Session,
  flags: CheckFlags,
  load: PerfLoad,
  durationSeconds: number,
): Promise<number> {
  await mustBeEmpty(session, flags.prefix);
  const result = await loaded(session, flags, {
    ...load,
    durationMs: durationSeconds * 1_000,
    // The same length as in etcd's check; random, so that the keys are spread.
    keyOf: () => randomBytes(perfKeyBytes),
    done: ({ elapsedMs }) => elapsedMs / 1_000 / durationSeconds,
  });
  const { lines, passed } = perfVerdict(result, load.writesPerSecond);
  write(`${lines.join("\n")}\n`);
  return passed ? 0 : ctlExit.error;
}

export function perfVerdict(
  { writesPerSecond, slowestSeconds, deviationSeconds, errors }: LoadResult,
  wantedPerSecond: number,
): { readonly lines: readonly string[]; readonly passed: boolean } {
  const isQuick = writesPerSecond / wantedPerSecond > throughputShare;
  const isPrompt = slowestSeconds <= slowestSecondsMax;
  const isEven = deviationSeconds <= deviationSecondsMax;
  const rate = `${Math.round(writesPerSecond)} writes/s`;
  const passed = errors.size === 0 && isQuick && isPrompt && isEven;
  const lines = [
    ...errorLines(errors),
    isQuick ? `PASS: Throughput is ${rate}` : `FAIL: Throughput too low: ${rate}`,
    isPrompt
      ? `PASS: Slowest request took ${slowestSeconds.toFixed(6)}s`
      : `Slowest request took too long: ${slowestSeconds.toFixed(6)}s`,
    isEven ? `PASS: Stddev is ${deviationSeconds.toFixed(6)}s` : `Stddev too high: ${deviationSeconds.toFixed(6)}s`,
    passed ? "PASS" : "FAIL",
  ];
  return { lines, passed };
}

/** @returns the exit code */
export async function checkDataScale(session: Session, flags: CheckFlags, load: DataLoad): Promise<number> {
  const [endpoint = ""] = session.endpoints;
  await mustBeEmpty(session, flags.prefix);
  const memory = async (when: string): Promise<number> => {
    const text = await session.httpGet(endpoint, "/metrics").catch((error: unknown) => error);
    const bytes = typeof text === "string" ? /^process_resident_memory_bytes (\S+)$/m.exec(text)?.[1] : undefined;
    if (bytes !== undefined) return Number(bytes);
    const why = text instanceof Error ? `: ${text.message}` : "";
    throw new CtlError(`could not read process_resident_memory_bytes at ${endpoint}/metrics ${when} the puts${why}`);
  };
  const beforeBytes = await memory("before");
  write(
    `Start data scale check for work load [${load.keys} key-value pairs, ${valueBytes} bytes per key-value, ${load.clients} concurrent clients].\n`,
  );
  let afterBytes = beforeBytes;
  const { errors } = await loaded(session, flags, {
    clients: load.clients,
    writesPerSecond: undefined,
    writesMax: load.keys,
    keyOf: (position) => Buffer.from(position.toString(16).padStart(8, "0")),
    done: ({ writes }) => writes / load.keys,
    // Measured before the keys are deleted.
    measure: async () => {
      afterBytes = await memory("after");
    },
  });
  if (errors.size > 0) {
    write(`${errorLines(errors).join("\n")}\n`);
    return ctlExit.error;
  }
  const megabytes = Math.max(0, afterBytes - beforeBytes) / 1024 / 1024;
  write(`PASS: Approximate system memory used : ${megabytes.toFixed(2)} MB.\n`);
  return 0;
}

const errorLines = (errors: ReadonlyMap<string, number>): string[] =>
  errors.size === 0
    ? []
    : ["FAIL: too many errors", ...[...errors].map(([error, count]) => `FAIL: ERROR(${error}) -> ${count}`)];

// ---- the load, and the cluster as it was before -----------------------------------------------------------------

interface CheckLoad extends Pick<LoadOptions, "writesPerSecond" | "durationMs" | "writesMax"> {
  readonly clients: number;
  /** The part of the key after the prefix. */
  readonly keyOf: (position: number) => Uint8Array;
  /** The completed fraction, 0 to 1. */
  readonly done: (so: { readonly writes: number; readonly elapsedMs: number }) => number;
  readonly measure?: () => Promise<void>;
}

/** Runs a load and deletes the keys that it wrote. @throws CtlError when it was interrupted */
async function loaded(session: Session, flags: CheckFlags, load: CheckLoad): Promise<LoadResult> {
  const stop = new AbortController();
  const release = onFirstSignal(() => stop.abort());
  const prefix = bytesOf(flags.prefix);
  const progress = new Progress();
  let result: LoadResult;
  try {
    const clients = await session.loadClients(load.clients);
    const { measure, done, keyOf, ...rest } = load;
    result = await runLoad({
      ...rest,
      clients,
      valueBytes,
      keyOf: (position) => Buffer.concat([prefix, keyOf(position)]),
      onProgress: (so) => progress.show(`${Math.min(100, 100 * done(so)).toFixed(1)} %, ${so.writes} writes`),
      signal: stop.signal,
    });
    progress.clear();
    if (!stop.signal.aborted) await measure?.();
  } finally {
    progress.clear();
    release();
    await tidyUp(session, flags);
  }
  if (!stop.signal.aborted) return result;
  throw new CtlError(`interrupted; the keys below ${flags.prefix} were deleted`, ctlExit.interrupted);
}

const everythingBelow = (prefix: string): ReturnType<typeof rangeOf> =>
  rangeOf(prefix, undefined, { prefix: true } satisfies RangeFlags);

async function mustBeEmpty(session: Session, prefix: string): Promise<void> {
  const { message } = await session.call(KV.method.range, { ...everythingBelow(prefix), limit: 1n, keysOnly: true });
  if (message.kvs.length === 0) return;
  throw new CtlError(
    `prefix "${prefix}" has keys. Delete with etcdctl del --prefix ${prefix} first`,
    ctlExit.invalidInput,
  );
}

/**
 * Deletes the keys, then compacts and defragments if requested. These calls have no time limit, because they can take
 * long.
 */
async function tidyUp(session: Session, { prefix, autoCompact, autoDefrag }: CheckFlags): Promise<void> {
  const [endpoint = ""] = session.endpoints;
  const patience = Number.POSITIVE_INFINITY;
  const { message } = await session.callAt(endpoint, KV.method.deleteRange, everythingBelow(prefix), patience);
  if (autoCompact === true) {
    const revision = message.header?.revision ?? 0n;
    write(`Compacting with revision ${revision}\n`);
    await session.callAt(endpoint, KV.method.compact, { revision, physical: true }, patience);
    write(`Compacted with revision ${revision}\n`);
  }
  if (autoDefrag !== true) return;
  for (const each of session.endpoints) {
    write(`Defragmenting "${each}"\n`);
    await session.callAt(each, Maintenance.method.defragment, {}, patience);
    write(`Defragmented "${each}"\n`);
  }
}
