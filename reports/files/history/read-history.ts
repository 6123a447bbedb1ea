/*
 * Reads a history from a file, a directory or a stream, and detects its format.
 */
import { existsSync, readdirSync, statSync } from "node:fs";
import { readFile } from "node:fs/promises";
import { basename, dirname, join, relative, resolve } from "node:path";
import { fileURLToPath } from "node:url";
import {
  FormatError,
  type FormatName,
  formatNamed,
  formatNames,
  type ParsedHistory,
  UnsupportedHistory,
} from "../../../scenarios/check/formats/format.ts";
import { missingIn } from "../../../scenarios/check/formats/missing.ts";
import { guessFormat, parseHistory } from "../../../scenarios/check/formats/parse.ts";
import { RobustnessReport } from "../../../scenarios/check/formats/robustness.ts";
import type { Plan } from "../../../scenarios/plan/plan.ts";
import { parsePlan } from "../../../scenarios/plan/plan-format.ts";
import { UsageError } from "../../exit-code.ts";
import { readTextFile } from "../text-file.ts";
import { compressedEndings, textOfHistory } from "./decompress.ts";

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

export interface ReadOptions {
  /** Default: detected from the beginning of the file. */
  readonly format?: FormatName | undefined;
}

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
  const format = options.format === undefined ? undefined : requireFormat(options.format);
  if (source === "-") return readStream("standard input", process.stdin, format);
  if (source instanceof URL) return readPath(fileURLToPath(source), format);
  return typeof source === "string" ? readPath(source, format) : readStream("the stream", source, format);
}

/** @throws UsageError when there is no such format */
export function requireFormat(name: string): FormatName {
  const format = formatNamed(name);
  if (format === undefined) throw new UsageError(`format ${name} does not exist; use one of ${formatNames.join(", ")}`);
  return format;
}

/** @throws UsageError when the text does not have that format, or no known one */
export function historyOfText(name: string, text: string, format = guessFormat(text)): History {
  if (text.trim() === "") throw new UsageError(`${name} is empty; give a history with at least one operation`);
  if (format === undefined) {
    throw new UsageError(`the format of ${name} is not recognized; give --format ${formatNames.join("|")}`);
  }
  return historyOf(
    name,
    format,
    parsing({ name, text, format }, () => parseHistory(text, format)),
  );
}

function historyOf(name: string, format: FormatName, contents: ParsedHistory): History {
  return { name, format, missing: missingIn(contents, format), contents };
}

async function readStream(
  name: string,
  stream: AsyncIterable<Uint8Array | string>,
  format?: FormatName,
): Promise<History> {
  const chunks: Uint8Array[] = [];
  for await (const chunk of stream) chunks.push(typeof chunk === "string" ? Buffer.from(chunk) : chunk);
  return historyOfText(name, textOfHistory(name, Buffer.concat(chunks)), format);
}

const historyNames = ["history.jsonl", "history.edn", "history.json", "history.txt"];
const isClient = (name: string): boolean => /^client-\d+$/.test(name);

async function readPath(path: string, format?: FormatName): Promise<History> {
  const isDirectory = existsSync(path) && statSync(path).isDirectory();
  const directory = isDirectory ? path : dirname(path);
  if (isClient(basename(resolve(directory))) && reportFilesIn(directory).length > 0) {
    // Without the writes of the other clients, correct answers would be reported as violations.
    throw new UsageError(`${path} covers only one client; give the whole report, ${join(directory, "..")}`);
  }
  const file = isDirectory ? filesIn(path, historyNames)[0] : path;
  if (file === undefined) return readReport(path, format);
  const history = historyOfText(file, await readText(file), format);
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
    const text = await readText(name);
    parsing({ name, text, format }, () => report.add(text, relative(path, name)));
  }
  return historyOf(path, format, { type: "events", events: report.events() });
}

const reportFilesIn = (client: string): string[] => filesIn(client, ["operations.json", "watch.json"]);

/** For each name, the plain or else the compressed file, if one exists. */
function filesIn(directory: string, names: readonly string[]): string[] {
  return names.flatMap(
    (name) => ["", ...compressedEndings].map((end) => join(directory, name + end)).find(existsSync) ?? [],
  );
}

async function readText(file: string): Promise<string> {
  const bytes = await readFile(file).catch((cause: NodeJS.ErrnoException) => {
    throw new UsageError(`cannot read ${file} (${cause.code}); give a history file or the directory of a run`, {
      cause,
    });
  });
  return textOfHistory(file, bytes);
}

function parsing<Result>(
  { name, text, format }: { readonly name: string; readonly text: string; readonly format: FormatName },
  parse: () => Result,
): Result {
  try {
    return parse();
  } catch (error) {
    if (error instanceof UnsupportedHistory) throw new UsageError(`${name} ${error.message}`);
    if (!(error instanceof FormatError)) throw error;
    // An incomplete record in the middle of a file is damage of another kind.
    if (error.incompleteUntil !== undefined && error.incompleteUntil >= text.trimEnd().split("\n").length) {
      const remedy = "copy the whole file again, or remove the incomplete record to check those before it";
      throw new UsageError(`${name} is truncated: ${error.message}; ${remedy}`);
    }
    throw new UsageError(`${name} is not a valid ${format} history: ${error.message}`);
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
