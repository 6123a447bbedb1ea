/*
 * Moves a secret across each place at which Faultline cuts a text. No secret here looks generated to the mask, so only
 * the mark of the cut can hide its pieces.
 */

import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { inspect } from "node:util";
import * as fc from "fast-check";
import { expect, onTestFinished, test } from "vitest";
import { splitFrame } from "../../../chaos/cluster/ssh/remote-shell.ts";
import { maskLogs } from "../../../reports/files/mask-logs.ts";
import { beginSecrets, hideSecrets } from "../../../reports/host/secrets.ts";
import { identityOf } from "../../../scenarios/history/logs/identity.ts";
import { plainLineOf } from "../../../scenarios/history/logs/lines.ts";
import { repeatedLine } from "../../../scenarios/run/budget/excess.ts";
import { crashes } from "../../../scenarios/run/checks/crashes.ts";
import { statusOfCommand } from "../../../scenarios/run/exit.ts";
import { crashViolation } from "../../../scenarios/run/logs/crash-log.ts";
import { sdkAssertionsIn } from "../../../scenarios/run/logs/sdk-output.ts";
import { endOf } from "../../../scenarios/run/process-ends.ts";
import { Recorder } from "../../../scenarios/run/session/recorder.ts";
import { launch } from "../../../scenarios/run/work.ts";
import { fitsMasked, lengthBeforeSecret, maskOf, withMask } from "../../../scenarios/secrets/mask.ts";
import { CommandOutput } from "../../../scenarios/targets/client/command-output.ts";
import { runCommand } from "../../../scenarios/targets/folder/run/command.ts";
import { complaintsIn } from "../../../scenarios/targets/folder/run/complaints.ts";
import { Repetition } from "../../../sim/world/repetition.ts";
import { temporaryFolder } from "../../kit/temporary-folder.ts";
import { judgedBy } from "../run/judged-events.ts";

const secrets = [
  "fdecbafe-cdab-4bfa-acde-bdfcea7dbcfe",
  "QwErTyUiOpAsDfGhJkLzXc9",
  "quokka-20-27-vexingfjords9",
  "quokka yodlz vexing fjords waltz nymph zephyr",
];

const status = statusOfCommand(1);
const times = { startedAtMs: 0, endedAtMs: 1, pauses: [], isDiskRepaired: false, failedAtMs: undefined };

function signatureOfGoTest(message: string): string {
  const output = new CommandOutput({ recorder: new Recorder({ plan: { clients: [], watches: [] } }), nowMs: () => 0 });
  for (const line of ["--- FAIL: TestA (0.10s)", `    a_test.go:3: ${message}`]) output.record("a", "output", line);
  return output.failureOf("a", { subject: "a", what: "ended" }).kind;
}

function excusesOfExit(message: string) {
  const end = endOf({ status }, { ...times, log: [`fatal: ${message}`] });
  return judgedBy(crashes, [{ type: "ended", node: "n1", end, atMs: 1 }], { excepts: (it) => it === "exits" }).excused;
}

function firstLineOfCommand(output: string): string | undefined {
  let first: string | undefined;
  const work = runCommand("a", 1, {
    nowMs: () => 0,
    later: (ms, action) => void (ms === 0 && action()),
    start(_name, { onOutput, onEnd }) {
      onOutput(output);
      onEnd(status);
      return { kill: () => undefined };
    },
  });
  launch(work, ({ lines }) => {
    [first] = lines;
  });
  return first;
}

function differenceAfter(text: string): string {
  const repetition = new Repetition();
  repetition.addFirst(1, "write", Buffer.from(`${text}0`));
  repetition.addSecond(1, "write", Buffer.from(`${text}1`));
  return repetition.check().detail;
}

const assertionWith = (text: string): string =>
  JSON.stringify({ antithesis_assert: { display_type: "Always", message: "m", details: { text } } });

/** Each function gets a text whose secret begins shortly before that position. */
const cuts: [name: string, position: number, shown: (text: string) => unknown][] = [
  ["a long line of a log", 16_384, plainLineOf],
  ["the signature of a crash", 16_377, (text) => crashViolation("n1", { status, endedAtMs: 1 }, [`fatal: ${text}`])],
  ["the last line of a service", 1_000, (text) => complaintsIn([text])],
  ["the signature of a test of Go", 100, signatureOfGoTest],
  ["an allowed exit", 73, excusesOfExit],
  ["the details of an assertion", 991, (text) => sdkAssertionsIn(assertionWith(text))],
  ["a repeated line", 160, (text) => repeatedLine([text])],
  ["a long repeated line", 1_000, (text) => repeatedLine([text])],
  ["a line from ssh", 900, (text) => splitFrame(`\x1e1 out ${text.slice(0, 900)}`)],
  ["a string that Node prints", 10_000, (text) => inspect(text)],
];

function expectHidden(secret: string, result: unknown): void {
  const shown = JSON.stringify(withMask(result, maskOf([secret]), []));
  const pieces = Array.from({ length: secret.length - 5 }, (_, at) => secret.slice(at, at + 6));
  expect(pieces.filter((piece) => shown.includes(piece))).toEqual([]);
}

test.for(cuts)("%s shows no six characters from the beginning of a secret", ([, position, shown]) => {
  for (const secret of secrets)
    for (let kept = 1; kept <= secret.length; kept++)
      expectHidden(secret, shown(`${"Z".repeat(position - kept - 1)}=${secret} ${"Z".repeat(50)}`));
});

test.for<(typeof cuts)[number]>([
  ["the output of a command", 100_000, firstLineOfCommand],
  ["the difference of two runs", 40, differenceAfter],
])("%s shows no six characters from the end of a secret", ([, length, shown]) => {
  for (const secret of secrets)
    for (let kept = 1; kept < Math.min(secret.length, length); kept++)
      expectHidden(secret, shown(`${secret}\n`.padEnd(length + secret.length - kept, "Z")));
});

test("the first words of a repeated line lack those of a password, but a single word stays", () => {
  const secret = "quokka+yodlzer!7";
  expectHidden(secret, repeatedLine([`login ${secret} failed`]));
  expect(maskOf(["administrator!7"])("user administrator")).toBe("user administrator");
});

test("the mark of a bound changes no signature that a release has stored", async () => {
  const words = ["disk", "/a/data", "/b/c.", " at a.go:7", "12", "-", "5ms", " ", " ", ": ", "long".repeat(9)];
  const text = fc.array(fc.constantFrom(...words), { minLength: 1, maxLength: 20 }).map((it) => it.join(""));
  const property = fc.property(text, (part) => {
    const line = `x${part}`.repeat(1 + 16_384 / part.length);
    expect(fitsMasked(identityOf(line.slice(0, 16_384)), identityOf(plainLineOf(line)))).toBe(true);
  });
  await fc.assert(property);
  const [complaint] = complaintsIn(["no disk ".repeat(200)]);
  expect(fitsMasked(identityOf("no disk ".repeat(125)), complaint?.identity ?? "")).toBe(true);
  expect(fitsMasked("one two three four five six", repeatedLine(["one two three four five six seven"]).identity)).toBe(
    true,
  );
});

test("a stream is divided before a secret that may continue, and never within another one", () => {
  const lengthOf = (text: string): number => lengthBeforeSecret(text, ["open-up", "up-and-down"]);
  expect(["continue? ", "got open-", "got open-up", "got open-up!"].map(lengthOf)).toEqual([10, 4, 4, 12]);
});

test("the file of a log has no secret within a line of several megabytes", () => {
  onTestFinished(() => void beginSecrets());
  hideSecrets([["TOKEN", "open-sesame"]]);
  const path = join(temporaryFolder(), "n1.log");
  const start = "=".repeat(2 ** 20 - 5);
  writeFileSync(path, `${start}open-sesame and open`);
  maskLogs(path);
  expect(readFileSync(path, "utf8").slice(start.length)).toBe("*** and open");
});
