/*
 * The causes that a search excuses (`--excuse`). Each has a directory of known-failures.ts with one more file, cause.json.
 * A finding is known only if it has exactly the recorded cause: the same rule, with the same evidence.
 */
import { createHash } from "node:crypto";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { type Finding, storeChecks } from "../../scenarios/findings/causes.ts";
import { compactedRead, deniedWrite } from "../../scenarios/findings/circumstances.ts";
import type { AnyPlan } from "../../scenarios/plan/any-plan.ts";
import { isRecord } from "../../scenarios/shape.ts";
import { UsageError } from "../exit-code.ts";
import type { KnownFailures } from "./known-failures.ts";
import { replaceTextFile, requireWritableDirectory } from "./output.ts";
import { fileNameOf } from "./run-directory.ts";
import { readJsonFile } from "./text-file.ts";

const format = "faultline-cause";
/** Version 1 has no cause.json. The name of its directory is its cause. */
const version = 2;
const nameLengthMax = 120;

export class KnownCauses {
  readonly #failures: KnownFailures;
  /** The directories at the start. A cause that this search adds stays new to it. */
  readonly #nameByCause = new Map<string, string>();
  readonly #namesOfVersion1 = new Set<string>();

  /** @throws UsageError for a damaged cause.json */
  constructor(failures: KnownFailures) {
    this.#failures = failures;
    for (const name of failures.names()) {
      const file = this.#fileOf(name);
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
    // The hash keeps causes apart whose names are equal, and gives all shards the same name.
    const name = `${fileNameOf(cause).slice(0, nameLengthMax)}-${createHash("sha256").update(cause).digest("hex").slice(0, 6)}`;
    requireWritableDirectory(this.#failures.flag, this.#failures.directoryOf(name));
    // It comes before the plan, because a directory with only a plan is of version 1.
    const record = { format, version, cause, example: violation.text };
    replaceTextFile(this.#fileOf(name), `${JSON.stringify(record, undefined, 2)}\n`, { sync: true });
    this.#failures.offer(name, plan);
  }

  #fileOf(name: string): string {
    return join(this.#failures.directoryOf(name), "cause.json");
  }
}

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
