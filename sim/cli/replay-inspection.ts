/*
 * The flags of `faultline replay` that look inside a run: its events, the files of its nodes, and debuggers.
 */

import { once } from "node:events";
import { join } from "node:path";
import { withAbortSignal } from "../../reports/host/abort-signal.ts";
import { Progress } from "../../reports/host/command.ts";
import { exitCodes, UsageError } from "../../reports/host/exit-code.ts";
import { secondsText } from "../../reports/host/html.ts";
import { row } from "../../reports/host/labels.ts";
import { requireWritableDirectory } from "../../reports/host/output.ts";
import { printLines } from "../../reports/host/print.ts";
import type { DirectoryNode } from "../../scenarios/disk/file-tree.ts";
import { type AnyPlan, isGuestPlan } from "../../scenarios/plan/any-plan.ts";
import { storeIn } from "../../scenarios/plan/plan.ts";
import type { Trace } from "../../scenarios/verdict/run-result.ts";
import type { RunMode, TraceOptions } from "../scopes/scope.ts";
import { traceOnThread } from "../search/pool.ts";
import { SlowRuns } from "../search/slow-runs.ts";
import type { TraceTask } from "../search/worker.ts";
import { traceLineOf } from "../targets/scope.ts";
import { scopeOf } from "../targets/scope-of-plan.ts";
import { nativeOf } from "../world/target.ts";
import { requireNewDirectory, writeMemberFiles } from "./member-files.ts";

/** Their values. */
export interface InspectionFlags {
  readonly goroutines?: string;
  readonly debug?: string | true;
  readonly attach?: true;
  readonly files?: string;
  readonly trace?: true;
  readonly untilMs?: number;
  readonly out: string;
}

/** Events printed before the time at which the replay stops. */
const shownEvents = 30;

/** Whether `--debug` asks for a JavaScript debugger. */
export const usesInspector = (plan: AnyPlan, { debug }: InspectionFlags): boolean =>
  debug !== undefined && (storeIn(plan)?.inProcess ?? storeIn(plan)?.isCore) === true;

/**
 * Returns the work that the flags ask for, or undefined if there is none. That work gives an exit code, which says nothing
 * about the history of the run.
 *
 * @throws UsageError if they do not fit the plan
 */
export function inspectionOf(
  plan: AnyPlan,
  flags: InspectionFlags,
  mode: RunMode,
): (() => Promise<number>) | undefined {
  const { untilMs, trace, goroutines: stacksOf, files } = flags;
  const scope = scopeOf(plan);
  if (stacksOf !== undefined) requireGoroutines(plan, stacksOf, untilMs);
  const isInspected = usesInspector(plan, flags);
  if (isInspected && (flags.debug !== true || flags.attach))
    throw new UsageError(
      "with a core or inProcess, one debugger sees all nodes: give --debug without a node and without --attach",
    );
  const debug = flags.debug === undefined || isInspected ? undefined : debugOf(plan, flags.debug, flags);
  if (flags.attach && debug === undefined)
    throw new UsageError("--attach needs a node: add --debug, such as --debug n1");
  if (files !== undefined) requireFiles(plan, files, untilMs);
  if (untilMs !== undefined && scope.isSmall)
    throw new UsageError("this plan has steps and no times: use --trace instead of --until-ms");
  if (!trace && (untilMs ?? files) === undefined) return undefined;
  const eventsMax = trace ? undefined : shownEvents;
  if (isGuestPlan(plan) && (flags.debug ?? files) === undefined)
    return () => followTrace({ ...mode, plan, untilMs, stacksOf, eventsMax });
  const onDisks = (roots: ReadonlyMap<string, DirectoryNode>): void => {
    if (files !== undefined) writeMemberFiles(files, roots);
  };
  return async () => {
    const code = printTrace(await scope.trace(plan, { ...mode, untilMs, stacksOf, debug, onDisks, eventsMax }));
    if (files !== undefined) printLines(process.stderr, row("wrote", `the files of the nodes to ${files}`));
    if (flags.attach) await untilInterrupted();
    return code;
  };
}

function requireGoroutines(plan: AnyPlan, member: string, untilMs: number | undefined): void {
  const names = isGuestPlan(plan) ? plan.members.map(({ name }) => name) : [];
  if (names.length === 0)
    throw new UsageError("--goroutines needs a Go server: add --target with etcd@RELEASE or the file of a Go store");
  if (isGuestPlan(plan) && (nativeOf(plan.target) || storeIn(plan)?.inProcess))
    throw new UsageError("--goroutines needs a server that runs as WebAssembly; for native guests, use --debug");
  if (!names.includes(member)) throw new UsageError(`--goroutines ${member}: give one of ${names.join(", ")}`);
  if (untilMs === undefined) throw new UsageError("--goroutines needs a time: add --until-ms");
}

function debugOf(
  plan: AnyPlan,
  member: string | true,
  { untilMs, out, attach }: InspectionFlags,
): TraceOptions["debug"] {
  const names = isGuestPlan(plan) && nativeOf(plan.target) ? plan.members.map(({ name }) => name) : [];
  if (names.length === 0)
    throw new UsageError("--debug needs the plan of native guests; for WebAssembly, use --goroutines");
  const need = storeIn(plan)?.need;
  const why = need === undefined ? "" : `. The plan has native guests and no JavaScript debugger, because ${need}`;
  if (member === true) throw new UsageError(`--debug needs a node: give one of ${names.join(", ")}${why}`);
  if (!names.includes(member)) throw new UsageError(`--debug ${member}: give one of ${names.join(", ")}`);
  if (untilMs === undefined) throw new UsageError("--debug needs a time: add --until-ms");
  if (attach) return { member };
  requireWritableDirectory("--out", out);
  return { member, directory: join(out, `debug-${member}-${untilMs}`) };
}

/** The stopped processes of a guest end with this one. */
function untilInterrupted(): Promise<void> {
  process.stderr.write("press Ctrl-C to end\n");
  return withAbortSignal(async (signal) => {
    // A handler of a signal does not keep Node alive.
    const timer = setInterval(() => undefined, 60_000);
    await once(signal, "abort");
    clearInterval(timer);
  });
}

function requireFiles(plan: AnyPlan, directory: string, untilMs: number | undefined): void {
  if (!isGuestPlan(plan))
    throw new UsageError("--files needs the plan of a store file or a stock etcd: add --target etcd@RELEASE");
  if (untilMs === undefined && plan.target.kind !== "folder")
    throw new UsageError("--files needs a time: add --until-ms");
  requireNewDirectory(directory);
}

/** Shows the progress of a slow run. The messages are decoded only at its end, so Ctrl-C leaves the log lines. */
async function followTrace(task: TraceTask): Promise<number> {
  const [progress, slowRuns] = [new Progress(), new SlowRuns()];
  const timer = setInterval(() => progress.show(slowRuns.activity() ?? "running the plan"), 1_000);
  const trace = await withAbortSignal((signal) => traceOnThread(task, signal, slowRuns)).finally(() => {
    clearInterval(timer);
    progress.clear();
  });
  if (trace !== undefined) return printTrace(trace);
  printTrace({ parts: [{ events: slowRuns.lines.slice(-(task.eventsMax ?? Infinity)).map(traceLineOf) }] });
  const { atMs } = slowRuns;
  progress.print([
    atMs === undefined
      ? "interrupted"
      : `interrupted at ${secondsText(atMs)} of simulated time; only the log lines so far are printed`,
  ]);
  return exitCodes.interrupted;
}

function printTrace({ parts, broken }: Trace): number {
  for (const { title, events } of parts) {
    const lines = title === undefined ? events : [title, ...events.map((event) => `  ${event}`)];
    for (const line of lines) process.stdout.write(`${line}\n`);
  }
  if (broken === undefined) return exitCodes.passed;
  process.stdout.write(`broken: ${broken.rule}: ${broken.text}\n`);
  return exitCodes.failed;
}
