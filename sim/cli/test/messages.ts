/*
 * What `faultline test` says about its run without faults.
 */

import { readFileSync, statSync } from "node:fs";
import { isAbsolute, join } from "node:path";
import { UsageError } from "../../../reports/host/exit-code.ts";
import { tellOfShellVariables } from "../../../reports/load/test-folder.ts";
import { placesOf, type TestFolder } from "../../../scenarios/targets/folder/folder.ts";
import type { FinishedTask } from "../../search/pool.ts";
import { foreignProgram } from "../generated/foreign-program.ts";

/** The first pattern that matches the output gives the remedy. */
const remedies: readonly (readonly [RegExp, string])[] = [
  foreignProgram,
  [
    /docker\.sock|docker (?:daemon|environment|not found)|DockerException|testcontainers|container runtime|\bdocker(?:-compose)?'?: (?:command )?not found/i,
    "The simulator has no Docker. Faultline starts the services itself, so describe them all in your compose file, and select tests that only call them",
  ],
  [
    /network is unreachable|ENETUNREACH|name resolution|resolve host|not known|no such host|dial tcp: lookup|getaddrinfo|UnknownHost|ENOTCACHED/i,
    "The simulator has no internet, and knows only the names of your services. Install all packages first. Select tests that need no other host, or add a service that stands in for it",
  ],
  [
    /connection refused|ECONNREFUSED|(?:couldn't|failed to) connect/i,
    "The tests reach a service by its name, or on localhost if it publishes its port. Check that address",
  ],
];
const usualRemedy =
  "The tests must pass without faults. They find the services with empty volumes, so begin with any set-up, as in -- sh -c './migrate && pytest'. Of your shell's variables they get only PATH and HOME; add others with --set NAME=value";
const hangRemedy =
  "The tests may wait for input, for changed files or for the internet. If they only need longer, select a few of them, or raise --command-s";
const sourceBytesMax = 2 ** 18;

/**
 * A failure of a service gets the usual report, which has its log.
 *
 * @param obstacle the reason why no fault will be tried
 * @throws UsageError if the tests do not fit
 */
export function checkBaseline(
  { result, feedback }: FinishedTask,
  obstacle: string | undefined,
  folder: TestFolder,
): void {
  const { checks, history, projectFiles = [] } = result;
  const sources = projectFiles.flatMap(({ name }) => (isAbsolute(name) ? [] : join(folder.path, name)));
  tellOfShellVariables(
    folder,
    sources.flatMap((it) => (statSync(it).size > sourceBytesMax ? [] : readFileSync(it, "latin1"))),
  );
  warnOfRunner(folder, history);
  const violations = checks.flatMap((check) => check.violations);
  const [violation] = violations;
  if (violation !== undefined) warnOfRelease(folder);
  if (obstacle === undefined || violations.some(({ command }) => command === undefined)) return;
  const undecided = checks.find(({ verdict, lacksEvidence }) => verdict === "unknown" && !lacksEvidence);
  if (violation === undefined) throw new UsageError(undecided?.detail ?? obstacle);
  const { rule, text } = violation;
  const whole = feedback?.survey?.suite?.map(({ output }) => output).join("\n") ?? "";
  const output = history.flatMap((event) => (event.type === "program" && event.kind === "output" ? event.text : []));
  const ends = history.flatMap((it) =>
    it.type === "life" && it.byItself ? `${it.member} has ended (${it.detail})` : [],
  );
  const remedy = obstacle.includes("startMs")
    ? "The tests pass if they begin later. Give the slow service a health check, or add --set startMs=60000"
    : (remedies.find(([pattern]) => pattern.test(whole))?.[1] ??
      violation.remedy ??
      (rule === "command-hangs" ? hangRemedy : usualRemedy));
  const shown = [...new Set([...output.filter((line) => !text.includes(line)), ...ends])].map((line) => `  ${line}`);
  throw new UsageError([text, ...shown, `${remedy.replace(/^./, (it) => it.toUpperCase())}.`].join("\n"));
}

/** Heroku starts its processes after the line `release`. Faultline cannot, because one of them may be its database. */
function warnOfRelease({ services }: TestFolder): void {
  const hasRelease = services.some(({ name, container }) => name === "release" && container === undefined);
  if (!hasRelease || services.some(({ after }) => after?.some(({ name }) => name === "release"))) return;
  process.stderr.write(
    'faultline: no service waits for the line release; if one needs its result, begin its line as in "web (after release):"\n',
  );
}

/** Warns if the service of `--in` has ended by itself. Its own command usually runs the same tests a second time. */
function warnOfRunner(folder: TestFolder, history: FinishedTask["result"]["history"]): void {
  const [place] = placesOf(folder).values();
  const hasEnded = history.some((it) => it.type === "life" && it.byItself && it.member === place?.service);
  const { container, replacesCommand } = folder.project ?? {};
  if (hasEnded && !replacesCommand)
    process.stderr.write(
      `faultline: the command of ${container} has ended by itself; to run your tests in its place, write --as ${container}\n`,
    );
}
