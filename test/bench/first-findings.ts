/*
 * Measures the CPU time until a default search shows the bug of a broken service, in turns with an earlier commit.
 * README.md describes the subjects and the method.
 *
 *     npm run build && node test/bench/first-findings.ts [--out FOLDER] [SUBJECT...]
 *
 * FAULTLINE_RELEASE names a built checkout of the earlier commit.
 * --out gets the output and the outcome of each search (default: a new folder in reports/out). The command skips
 * the searches whose outcomes are there, so give each pair of builds its own folder, outside /tmp
 */
import assert from "node:assert";
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { parseArgs } from "node:util";
import { type Measured, rowsOf } from "./first-findings/rows.ts";
import { type Outcome, searchUntilBug } from "./first-findings/search.ts";
import { installSubjects, type Subject, subjects } from "./first-findings/subjects.ts";
import { earlierCheckout, requireNeedsOf } from "./needs.ts";
import { root } from "./servers.ts";

requireNeedsOf(import.meta.filename);

const seeds = [1, 2, 3];
const capS = 240;

const { values, positionals } = parseArgs({
  options: { out: { type: "string" } },
  allowPositionals: true,
});
const checkouts = { ours: root, reference: earlierCheckout() };
const chosen = positionals.length === 0 ? subjects : positionals.map(subjectNamed);
const folder = resolve(values.out ?? join(root, `reports/out/first-findings-${Date.now()}`));
const PATH = installSubjects(join(folder, "subjects"));

const measured: Measured[] = [];
for (const subject of chosen) measured.push(await measure(subject));
for (const row of rowsOf(measured, capS)) process.stdout.write(`${JSON.stringify(row)}\n`);

function subjectNamed(name: string): Subject {
  const subject = subjects.find((it) => it.name === name);
  assert(subject, `no subject is named "${name}"; there are: ${subjects.map((it) => it.name).join(", ")}`);
  return subject;
}

async function measure(subject: Subject): Promise<Measured> {
  const ours: Outcome[] = [];
  const reference: Outcome[] = [];
  for (const seed of seeds) {
    reference.push(await outcomeOf(subject, "reference", seed));
    ours.push(await outcomeOf(subject, "ours", seed));
  }
  return { name: subject.name, ours, reference };
}

async function outcomeOf({ name, message }: Subject, version: keyof typeof checkouts, seed: number): Promise<Outcome> {
  const out = join(folder, name, `${version}-${seed}`);
  const file = join(out, "outcome.json");
  if (existsSync(file)) return JSON.parse(readFileSync(file, "utf8"));

  const cache = join(folder, name, `${version}-cache`);
  // An interrupted measurement leaves both folders behind.
  if (seed === seeds[0]) rmSync(cache, { recursive: true, force: true });
  rmSync(out, { recursive: true, force: true });
  mkdirSync(out, { recursive: true });
  const env = { ...process.env, PATH, FAULTLINE_CACHE: cache };
  const target = join(folder, "subjects", name);
  const outcome = await searchUntilBug({ checkout: checkouts[version], target, message, seed, capS, env, out });
  writeFileSync(file, JSON.stringify(outcome));
  process.stderr.write(`${out}: ${outcome.end} after ${outcome.cpuS.toFixed(1)} CPU s and ${outcome.runs} runs\n`);
  return outcome;
}
