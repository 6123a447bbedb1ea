/*
 * Reads a history from a file, a directory or a stream, piece by piece, and detects its format.
 */
import { createReadStream, existsSync, readdirSync, statSync } from "node:fs";
import { basename, dirname, join, relative, resolve } from "node:path";
import { fileURLToPath } from "node:url";
import { type FormatName, formatNames, type ParsedHistory } from "../../../scenarios/check/formats/format.ts";
import { missingIn } from "../../../scenarios/check/formats/missing.ts";
import { HistoryParser, type ParseOptions } from "../../../scenarios/check/formats/parse.ts";
import { RobustnessReport } from "../../../scenarios/check/formats/robustness.ts";
import { type Workload, workloadNames } from "../../../scenarios/check/jepsen/workload.ts";
import { JsonRecords } from "../../../scenarios/history/text/json-records.ts";
import { FormatError, TextFeed, UnreadableHistory } from "../../../scenarios/history/text/records.ts";
import type { Plan } from "../../../scenarios/plan/plan.ts";
import { parsePlan } from "../../../scenarios/plan/plan-format.ts";
import { UsageError } from "../../host/exit-code.ts";
import { masked } from "../../host/secrets.ts";
import { readTextFile } from "../../host/text-file.ts";
import { compressedEndings, historyBytesMax, pieceBytes, plainBytesOf, tooLarge } from "./byte-stream.ts";
import { requireHeap } from "./heap.ts";
import { textOf } from "./text-stream.ts";

export interface History {
  /** Where it was read from. */
  readonly name: string;
  readonly format: FormatName;
  /** What the history lacks, each with the consequence for the checks. */
  readonly missing: readonly string[];
  /** The input of `checkHistory`. Its structure may change between versions. */
  readonly contents: ParsedHistory;
  /** The plan of the run that wrote the history, if it lies beside it. */
  readonly plan?: Plan | undefined;
}

export type ReadOptions = ParseOptions;

/**
 * Reads a history of Faultline, of Jepsen, or of etcd's robustness tests. Files and streams may be compressed.
 *
 * @param source a file, the directory of a run or report, "-" for standard input, or a stream
 * @throws Error that names the file, the line and the remedy
 */
export async function readHistory(
  source: string | URL | AsyncIterable<Uint8Array | string>,
  options: ReadOptions = {},
): Promise<History> {
  const valid = { ...options, format: formatOf(options.format), workload: workloadOf(options.workload) };
  if (source === "-") return readStream("standard input", process.stdin, valid);
  if (source instanceof URL) return readPath(fileURLToPath(source), valid);
  return typeof source === "string" ? readPath(source, valid) : readStream("the stream", source, valid);
}

/** @throws UsageError when there is no such format */
export function formatOf(name: string | undefined): FormatName | undefined {
  const format = formatNames.find((known) => known === name);
  if (name === undefined || format !== undefined) return format;
  throw new UsageError(`format ${name} does not exist; use one of ${formatNames.join(", ")}`);
}

/** @throws UsageError when there is no such workload */
export function workloadOf(name: string | undefined): Workload | undefined {
  const workload = workloadNames.find((known) => known === name);
  if (name === undefined || workload !== undefined) return workload;
  throw new UsageError(`workload ${name} does not exist; use one of ${workloadNames.join(", ")}`);
}

/** @throws UsageError when the text does not have that format, or no known one */
export function historyOfText(name: string, text: string, options: ReadOptions = {}): History {
  const parser = new HistoryParser(options);
  parsing(name, parser, () => parser.push(text));
  return parsedHistory(name, parser, options);
}

async function readStream(
  name: string,
  bytes: AsyncIterable<Uint8Array | string>,
  options: ReadOptions,
): Promise<History> {
  const parser = new HistoryParser(options);
  for await (const piece of piecesOf(name, bytes)) parsing(name, parser, () => parser.push(piece));
  return parsedHistory(name, parser, options);
}

async function* piecesOf(name: string, bytes: AsyncIterable<Uint8Array | string>): AsyncGenerator<string> {
  for await (const piece of textOf(name, plainBytesOf(name, bytes))) {
    requireHeap(name);
    yield piece;
  }
}

/** Call it when the parser has read the whole text. */
function parsedHistory(name: string, parser: HistoryParser, { workload, forModel }: ReadOptions): History {
  const contents = parsing(name, parser, () => parser.end());
  const format = parser.format ?? "faultline";
  if (workload !== undefined && forModel) throw new UsageError("a model replaces the workload; leave out one of them");
  if (workload === undefined || format === "jepsen") return historyOf(name, format, contents);
  throw new UsageError(`${name} has the format ${format}, and only Jepsen's histories have a workload; leave it out`);
}

function historyOf(name: string, format: FormatName, contents: ParsedHistory): History {
  return { name, format, missing: missingIn(contents, format), contents };
}

const historyNames = ["history.jsonl", "history.edn", "history.json", "history.txt", "jepsen.log"];
const isClient = (name: string): boolean => /^client-\d+$/.test(name);

async function readPath(path: string, options: ReadOptions): Promise<History> {
  const isDirectory = existsSync(path) && statSync(path).isDirectory();
  const directory = isDirectory ? path : dirname(path);
  if (isClient(basename(resolve(directory))) && reportFilesIn(directory).length > 0) {
    // Without the writes of the other clients, correct answers would be reported as violations.
    throw new UsageError(`${path} covers only one client; give the whole report, ${join(directory, "..")}`);
  }
  const file = isDirectory ? filesIn(path, historyNames)[0] : path;
  if (file === undefined) return readReport(path, options.format);
  const history = await readStream(file, bytesOf(file), options);
  return { ...history, name: path, plan: history.format === "faultline" ? planBeside(file) : undefined };
}

async function readReport(path: string, format: FormatName = "etcd-robustness"): Promise<History> {
  const clients = readdirSync(path).filter(isClient).sort();
  const files = clients.flatMap((client) => reportFilesIn(join(path, client)));
  if (files.length === 0) {
    const expected = [...historyNames, "client-N/operations.json"].join(", ");
    throw new UsageError(`${path} contains none of ${expected}; give a history file or the directory of one run`);
  }
  if (format !== "etcd-robustness") throw new UsageError(`${path} has the format etcd-robustness; leave out ${format}`);
  const report = new RobustnessReport();
  for (const name of files) {
    const add = report.recordsOf(relative(path, name));
    let records = 0;
    const feed = new TextFeed(
      new JsonRecords((fields, line, text) => {
        records++;
        add(fields, line, text);
      }),
    );
    for await (const piece of piecesOf(name, bytesOf(name))) parsing(name, { format }, () => feed.push(piece));
    parsing(name, { format }, () => feed.end());
    if (records === 0) throw new UsageError(`${name} is empty; copy the whole report again`);
  }
  return historyOf(path, format, report.contents());
}

const reportFilesIn = (client: string): string[] => filesIn(client, ["operations.json", "watch.json"]);

/** For each name, the plain or else the compressed file, if one exists. */
function filesIn(directory: string, names: readonly string[]): string[] {
  return names.flatMap(
    (name) => ["", ...compressedEndings].map((end) => join(directory, name + end)).find(existsSync) ?? [],
  );
}

async function* bytesOf(file: string): AsyncGenerator<Uint8Array> {
  try {
    if (statSync(file).size > historyBytesMax) throw tooLarge(file);
    // Each read wakes another thread, so one read gives many pieces.
    const reads: AsyncIterable<Buffer> = createReadStream(file, { highWaterMark: 32 * pieceBytes });
    for await (const bytes of reads)
      for (let at = 0; at < bytes.length; at += pieceBytes) yield bytes.subarray(at, at + pieceBytes);
  } catch (cause) {
    if (!(cause instanceof Error && "code" in cause)) throw cause;
    throw new UsageError(`cannot read ${file} (${cause.code}); give a history file or the directory of a run`, {
      cause,
    });
  }
}

/**
 * Turns the errors of a parser into usage errors that name the file.
 * @param known what the parser knows when it fails
 */
function parsing<Result>(
  name: string,
  known: { readonly format: FormatName | undefined },
  parse: () => Result,
): Result {
  try {
    return parse();
  } catch (error) {
    if (error instanceof UnreadableHistory) throw new UsageError(masked(`${name} ${error.message}`));
    if (!(error instanceof FormatError)) throw error;
    const kind = known.format === undefined ? "history" : `${known.format} history`;
    const message = masked(error.message);
    if (!error.isTruncated) throw new UsageError(`${name} is not a valid ${kind}: ${message}`);
    const remedy = "copy the whole file again, or remove the incomplete record to check those before it";
    throw new UsageError(`${name} is truncated: ${message}; ${remedy}`);
  }
}

/** The plan of the run whose directory holds this history. Undefined for any other history file. */
function planBeside(file: string): Plan | undefined {
  const path = join(dirname(file), "plan.json");
  if (!["", ...compressedEndings].some((end) => basename(file) === `history.jsonl${end}`)) return undefined;
  if (!existsSync(path)) return undefined;
  const reading = parsePlan(readTextFile(path));
  if (reading.ok) return reading.plan;
  throw new UsageError(`${path} cannot be read: ${reading.error}; without that file, all checks run`);
}
