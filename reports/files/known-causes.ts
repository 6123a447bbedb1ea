/*
 * The causes that a command excuses. Each has a directory of known-failures.ts with one more file, cause.json. A finding
 * is known only if it has exactly the recorded cause: the same rule, with the same evidence.
 *
 * `--excuse` adds a new cause to its directory, so a second attempt passes. `--accepted` writes it below `--out` instead.
 */
import { createHash } from "node:crypto";
import { existsSync } from "node:fs";
import { join, resolve } from "node:path";
import { shellWord } from "../../core/text.ts";
import { type Finding, storeChecks } from "../../scenarios/findings/causes.ts";
import { compactedRead, deniedWrite } from "../../scenarios/findings/circumstances.ts";
import type { AnyPlan } from "../../scenarios/plan/any-plan.ts";
import { isRecord } from "../../scenarios/shape.ts";
import { UsageError } from "../exit-code.ts";
import { KnownFailures } from "./known-failures.ts";
import { isSameFile, replaceTextFile, requireWritableDirectory } from "./output.ts";
import { fileNameOf } from "./run-directory.ts";
import { readJsonFile } from "./text-file.ts";

const format = "faultline-cause";
/** Version 1 has no cause.json. The name of its directory is its cause. */
const version = 2;
const nameLengthMax = 120;
/** The folder of `--out` for the causes that `--accepted` lacks. */
const proposalsFolder = "new-causes";

export class KnownCauses {
  readonly #failures: KnownFailures;
  /** Where new causes go, if not to the directory itself. */
  readonly #proposals: string | undefined;
  /** The names of the causes that this command has written there. */
  readonly #proposed = new Set<string>();
  /** The directories at the start. A cause that this search adds stays new to it. */
  readonly #names: readonly string[];
  readonly #nameByCause = new Map<string, string>();
  readonly #namesOfVersion1 = new Set<string>();

  /** @throws UsageError for a damaged cause.json, and if the command would write its results into the directory */
  constructor(failures: KnownFailures, out: string) {
    this.#failures = failures;
    this.#proposals = failures.isReadOnly ? join(out, proposalsFolder) : undefined;
    const path = failures.directoryOf(".");
    const isOutput = (other: string): boolean => resolve(other) === resolve(path) || isSameFile(other, path);
    if ([out, this.#proposals ?? out].some(isOutput)) {
      const what = isOutput(out) ? "is also the directory of --out" : "gets the new causes of this command";
      throw new UsageError(`${failures.flag} ${path} ${what}: give another one`);
    }
    this.#names = failures.names();
    for (const name of this.#names) {
      const file = causeFileIn(failures.directoryOf(name));
      if (existsSync(file)) this.#nameByCause.set(readCause(file), name);
      else this.#namesOfVersion1.add(name);
    }
  }

  /** The name of the directory that excuses the finding; undefined if its cause is new. */
  nameOf(finding: Finding): string | undefined {
    const old = fileNameOf(causeOfVersion1(finding));
    return this.#nameByCause.get(finding.cause) ?? (this.#namesOfVersion1.has(old) ? old : undefined);
  }

  /** Stores a new cause, or a smaller plan for it. */
  offer({ cause, violation }: Finding, plan: AnyPlan): void {
    const name = directoryNameOf(cause);
    const failures = this.#proposals === undefined ? this.#failures : new KnownFailures(this.#proposals, "--out");
    requireWritableDirectory(failures.flag, failures.directoryOf(name));
    // It comes before the plan, because a directory with only a plan is of version 1.
    const text = `${JSON.stringify({ format, version, cause, example: violation.text }, undefined, 2)}\n`;
    replaceTextFile(causeFileIn(failures.directoryOf(name)), text, { sync: true });
    failures.offer(name, plan);
    if (failures !== this.#failures) this.#proposed.add(name);
  }

  /** For `--accepted`: keeps the smallest plan of each new cause, and returns the commands that accept them. */
  settleProposals(): string[] {
    const proposals = this.#proposals;
    if (proposals === undefined || this.#proposed.size === 0) return [];
    new KnownFailures(proposals, "--out").settle();
    return [...this.#proposed].map((name) => this.#acceptLine(join(proposals, name)));
  }

  /** Whether a directory of this name was there at the start. */
  has(name: string): boolean {
    return this.#names.includes(name);
  }

  /** For a merge: the command that accepts a new cause, if one of the shards with these `--out` has written it. */
  acceptLineOf(cause: string, outs: readonly string[]): string | undefined {
    const written = outs.map((out) => join(out, proposalsFolder, directoryNameOf(cause))).find(existsSync);
    return written && this.#acceptLine(written);
  }

  #acceptLine(proposal: string): string {
    const directory = shellWord(this.#failures.directoryOf("."));
    return `accept   mkdir -p ${directory} && cp -R ${shellWord(proposal)} ${directory}`;
  }
}

/** The hash keeps causes apart whose names are equal, and gives all shards the same name. */
const directoryNameOf = (cause: string): string =>
  `${fileNameOf(cause).slice(0, nameLengthMax)}-${createHash("sha256").update(cause).digest("hex").slice(0, 6)}`;

const causeFileIn = (directory: string): string => join(directory, "cause.json");

function readCause(file: string): string {
  const record = readJsonFile(file);
  const isCause = isRecord(record) && record["format"] === format;
  if (isCause && record["version"] === version && typeof record["cause"] === "string") return record["cause"];
  const problem =
    isCause && record["version"] !== version
      ? `has version ${JSON.stringify(record["version"])}`
      : "is not a known cause";
  throw new UsageError(
    `${file} ${problem}; this program reads version ${version}. Restore the file, or move its directory elsewhere`,
  );
}

/** The cause that version 1 had for a finding with this evidence. For a wrong store, it mostly lacks the rule. */
function causeOfVersion1({ check, violation: { rule, message = "", missed }, circumstance }: Finding): string {
  if (check === "members-stay-up") {
    const general = message.replace(/\S*\/\S+/g, "PATH").replace(/\b(?:0x)?[0-9a-f]*\d[0-9a-f]*\b/g, "N");
    return `${check}: ${general.slice(0, 100)}`;
  }
  if (storeChecks.includes(check)) {
    const [mechanism] = /after .*/.exec(circumstance) ?? [];
    if (mechanism === compactedRead) return "store: wrong with writing transactions that read old revisions";
    if (mechanism === deniedWrite) return "store: wrong with changing rights";
    return mechanism === undefined ? `store: ${rule} without a crash` : `store: wrong ${mechanism}`;
  }
  if (missed?.beforeProgress || rule === "watch-after-progress" || rule === "watch-progress-back") {
    return "watch: progress out of order with events";
  }
  if (circumstance.startsWith("of a delete")) return `watch: lost ${circumstance.slice("of a ".length)}`;
  return `${check}: ${missed === undefined ? (watchNamesOfVersion1[rule] ?? rule) : "lost events"} ${circumstance}`.trim();
}

const watchNamesOfVersion1: { readonly [rule: string]: string } = {
  "watch-progress-early": "progress before the start revision",
  "watch-before-start": "events before the start revision",
  "watch-repeat": "repeated events",
  "watch-order": "repeated events",
};
