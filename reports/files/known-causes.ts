/*
 * The causes that a command excuses. Each has a directory of known-failures.ts with one more file, cause.json. A finding
 * is known only if it has exactly the recorded cause: the same rule, with the same evidence. Only a line of the
 * source may have moved (source-anchors.ts).
 *
 * `--excuse` adds a new cause to its directory, so a second attempt passes. `--accepted` writes it below `--out` instead.
 */

import { createHash } from "node:crypto";
import { existsSync } from "node:fs";
import { join, resolve } from "node:path";
import { shellWord } from "../../core/text.ts";
import { withoutBoundMarks } from "../../scenarios/history/logs/identity.ts";
import { signatureText } from "../../scenarios/history/logs/signature.ts";
import type { AnyPlan } from "../../scenarios/plan/any-plan.ts";
import { fitsMasked } from "../../scenarios/secrets/mask.ts";
import { isRecord } from "../../scenarios/shape.ts";
import type { RunCause } from "../../scenarios/verdict/run-result.ts";
import { causeTextOf, type Finding, recordableCausesOf } from "../../scenarios/verdict/signature/signatures.ts";
import type { ListedRun } from "../explain/campaign/causes.ts";
import { row } from "../explain/screen.ts";
import { UsageError } from "../host/exit-code.ts";
import { isSameFile, replaceTextFile, requireWritableDirectory } from "../host/output.ts";
import { readJsonFile } from "../host/text-file.ts";
import { KnownFailures } from "./known-failures.ts";
import { fileNameOf } from "./run-directory.ts";
import { type Anchor, isAnchor, Sources } from "./source-anchors.ts";

const format = "faultline-cause";
/** Each version has the text of a cause. Version 1 has no cause.json, and the name of its directory is that text. */
const version = 5;
const nameLengthMax = 120;
/** The folder of `--out` for the causes that `--accepted` lacks. */
const proposalsFolder = "new-causes";

const vagueRemedy =
  "other bugs can have this failure signature too, so it cannot be accepted. A crash or a hang gets a signature of its own if the server logs its reason, or a stack with line numbers";

/** The field `source` of a cause whose source files were found. */
interface Anchored {
  readonly causeWithoutLines: string;
  readonly anchors: readonly Anchor[];
}

export class KnownCauses {
  readonly #failures: KnownFailures;
  /** Where new causes go, if not to the directory itself. */
  readonly #proposals: string | undefined;
  #hasProposed = false;
  /** The causes that are too vague to record. */
  readonly #refused = new Set<string>();
  /** The directories at the start. A cause that this search adds stays new to it. */
  readonly #names: readonly string[];
  readonly #causeByName = new Map<string, string>();
  readonly #anchored = new Map<string, Anchored & { readonly plan: AnyPlan }>();
  readonly #sources = new Sources();
  /** The directories of earlier versions, which had other words for some causes. */
  readonly #earlier = new Set<string>();
  /** Those of version 1. */
  readonly #bare = new Set<string>();

  /** @throws UsageError for a damaged cause.json, and if the command would write its results into the directory */
  constructor(failures: KnownFailures, out: string) {
    this.#failures = failures;
    this.#proposals = failures.isReadOnly ? join(out, proposalsFolder) : undefined;
    const path = failures.directoryOf(".");
    const isOutput = (other: string): boolean => resolve(other) === resolve(path) || isSameFile(other, path);
    if ([out, this.#proposals ?? out].some(isOutput)) {
      const what = isOutput(out) ? "is also the directory of --out" : "gets the new failure signatures of this command";
      throw new UsageError(`${failures.flag} ${path} ${what}: give another one`);
    }
    this.#names = failures.names();
    for (const name of this.#names) {
      const file = causeFileIn(failures.directoryOf(name));
      const record = existsSync(file) ? readCause(file) : undefined;
      if (record?.version !== version) this.#earlier.add(name);
      if (record === undefined) this.#bare.add(name);
      else if (record.source === undefined) this.#causeByName.set(name, record.cause);
      else this.#anchored.set(name, { ...record.source, plan: failures.planOf(name) });
    }
  }

  /** The name of the directory that excuses the finding; undefined if its cause is new. */
  nameOf(finding: Finding): string | undefined {
    const [exact] = recordableCausesOf(finding).flatMap((cause) => {
      const bare = fileNameOf(withoutBoundMarks(cause));
      const [name] = [...this.#causeByName].find(([, recorded]) => fitsMasked(recorded, cause)) ?? [];
      return name ?? (this.#bare.has(bare) ? bare : []);
    });
    return exact ?? (finding.isVague ? undefined : this.#anchoredNameOf(finding));
  }

  #anchoredNameOf(finding: Finding): string | undefined {
    const place = finding.violation.signature?.place ?? [];
    const general = withoutLines(finding);
    return [...this.#anchored].find(
      ([, { causeWithoutLines, anchors, plan }]) =>
        fitsMasked(causeWithoutLines, general) && this.#sources.isAt(place, anchors, plan),
    )?.[0];
  }

  /** Stores a new cause, or a smaller plan for it. */
  offer(finding: Finding, plan: AnyPlan): void {
    const { cause, violation, isVague } = finding;
    if (isVague) return void this.#refused.add(cause);
    const name = directoryNameOf(cause);
    const failures = this.#proposals === undefined ? this.#failures : new KnownFailures(this.#proposals, "--out");
    requireWritableDirectory(failures.flag, failures.directoryOf(name));
    const anchors = this.#sources.anchorsOf(violation.signature?.place ?? [], plan);
    const source = anchors && { causeWithoutLines: withoutLines(finding), anchors };
    // It comes before the plan, because a directory with only a plan is of version 1.
    const text = `${JSON.stringify({ format, version, cause, example: violation.text, source }, undefined, 2)}\n`;
    replaceTextFile(causeFileIn(failures.directoryOf(name)), text, { sync: true });
    failures.offer(name, plan);
    this.#hasProposed ||= failures !== this.#failures;
  }

  /** Keeps the smallest plan of each cause that `--accepted` lacks. Returns a line for each that cannot be accepted. */
  settleProposals(): string[] {
    const proposals = this.#proposals;
    if (proposals !== undefined && this.#hasProposed) new KnownFailures(proposals, "--out").settle();
    return [...this.#refused].flatMap((cause) => row("note", `cannot accept ${cause}: ${vagueRemedy}`));
  }

  /** Whether a directory of this name was there at the start. */
  has(name: string): boolean {
    return this.#names.includes(name);
  }

  /** Returns a function that gives one command for new causes, as far as commands with these `--out` have written them. */
  acceptCommands(outs: readonly string[]): (causes: readonly RunCause[]) => string | undefined {
    const folders = this.#proposals === undefined ? [] : outs.map((out) => join(out, proposalsFolder));
    const directory = shellWord(this.#failures.directoryOf("."));
    return (causes) => {
      const patterns = causes.flatMap(({ cause, known }) => {
        const name = directoryNameOf(cause);
        const folder = folders.find((it) => known === undefined && existsSync(join(it, name)));
        // The hash at the end identifies the directory. Its whole name would repeat the message.
        return folder === undefined ? [] : `${shellWord(folder)}/*${name.slice(name.lastIndexOf("-"))}`;
      });
      return patterns.length === 0 ? undefined : `mkdir -p ${directory} && cp -R ${patterns.join(" ")} ${directory}`;
    };
  }

  /**
   * Names each record of an earlier version that has excused none of these runs, with the new causes of the same check.
   *
   * @param outs as for {@link acceptCommands}
   */
  linesOfUnmatched(runs: readonly ListedRun[], outs: readonly string[]): string[] {
    const causes = runs.flatMap(({ summary }) => summary.causes ?? []);
    const fresh = [...new Map(causes.filter((it) => it.known === undefined).map((it) => [it.cause, it])).values()];
    const acceptOf = this.acceptCommands(outs);
    const unmatched = [...this.#earlier].filter((name) => !causes.some(({ known }) => known === name));
    return unmatched.flatMap((name) => {
      const recorded = this.#causeByName.get(name) ?? name;
      const successors = fresh.flatMap((it) => {
        const command = recorded.startsWith(it.check) ? acceptOf([it]) : undefined;
        return command === undefined
          ? []
          : [...row("", `if it means "${it.cause}", accept that again:`), ...row("accept", command)];
      });
      const remedy = successors.length > 0 ? "" : "; if its failure still occurs, accept the new signature";
      return [
        ...row(
          "note",
          `the record ${this.#failures.directoryOf(name)} has an earlier format, and matches no failure${remedy}`,
        ),
        ...successors,
      ];
    });
  }
}

function withoutLines(finding: Finding): string {
  const { signature } = finding.violation;
  if (signature === undefined) return finding.cause;
  const identity = signatureText({
    ...signature,
    place: signature.place.map((frame) => ({ ...frame, line: undefined })),
  });
  return causeTextOf({ ...finding, violation: { ...finding.violation, identity } });
}

const isAnchored = (value: unknown): value is Anchored =>
  isRecord(value) &&
  typeof value["causeWithoutLines"] === "string" &&
  Array.isArray(value["anchors"]) &&
  value["anchors"].every(isAnchor);

/** The hash keeps causes apart whose names are equal, gives all shards the same name, and spares earlier versions. */
const directoryNameOf = (cause: string): string =>
  `${fileNameOf(cause).slice(0, nameLengthMax)}-${createHash("sha256").update(`${version} ${cause}`).digest("hex").slice(0, 6)}`;

const causeFileIn = (directory: string): string => join(directory, "cause.json");

function readCause(file: string) {
  const record = readJsonFile(file);
  const fields = isRecord(record) && record["format"] === format ? record : undefined;
  const { version: found, cause, source } = fields ?? {};
  const isReadable = found === 2 || found === 3 || found === 4 || found === version;
  if (isReadable && typeof cause === "string" && (source === undefined || isAnchored(source)))
    return { version: found, cause, source };
  const problem =
    fields === undefined || isReadable
      ? "is not the file of a failure signature"
      : `has version ${JSON.stringify(found)}`;
  throw new UsageError(
    `${file} ${problem}; this program reads versions 2 to ${version}. Restore the file, or move its directory elsewhere`,
  );
}
