/*
 * A store file with a tiny Go server under `faultline sim`: verdicts, exact replay, and mistakes of the file.
 */
import { cpSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, test } from "vitest";
import { guestOfTarget } from "../../../sim/campaign/guest-targets.ts";
import { guestScope } from "../../../sim/guest/scope.ts";
import { subjectOf } from "../../../sim/guest/subject-of.ts";
import { defaultMode } from "../../../sim/scope.ts";
import { printedBy } from "../../kit/printed.ts";
import { run } from "../../kit/run-command.ts";
import { temporaryFolder } from "../../kit/temporary-folder.ts";
import { buildMsMax, whyNoGo } from "./go.ts";

const folder = join(import.meta.dirname, "tiny-store");
const file = join(folder, "tiny.mjs");

async function planOn(target: string, seed = 1) {
  const subject = subjectOf((await guestOfTarget(target)) ?? expect.unreachable("a store is a guest"));
  return subject.planOf(subject.searched, seed);
}

const faultline = (words: readonly string[]) => printedBy(() => run(words));

const noGo = whyNoGo();

describe.skipIf(noGo)(`with Go${noGo ? ` (${noGo})` : ""}`, { timeout: buildMsMax }, () => {
  test("a run repeats after another run, while it is recorded, and in another folder", async () => {
    const copy = temporaryFolder();
    cpSync(folder, copy, { recursive: true });
    const [plan, moved] = [await planOn(file), await planOn(join(copy, "tiny.mjs"))];
    const [first, other] = [await guestScope.run(plan), await guestScope.run({ ...plan, seed: 2 })];
    const again = await guestScope.explain(moved);
    expect([moved.builds, moved.store?.hash]).toEqual([plan.builds, plan.store?.hash]);
    expect([again.digest, again.history.slice(1)]).toEqual([first.digest, first.history.slice(1)]);
    expect(other.digest).not.toBe(first.digest);
    expect(again.trace).toContainEqual(expect.objectContaining({ lane: "n1", text: "serving" }));
  });

  test("the correct server holds", async () => {
    const { code, stderr } = await faultline(["sim", "--seeds", "6", "--jobs", "1", "--target", file]);
    expect([code, stderr]).toEqual([0, expect.stringMatching(/^6 runs, 0 failed, in/m)]);
  });

  test("a server that never syncs loses writes, and its shrunk plan replays with its goroutines", async () => {
    const out = temporaryFolder();
    const flags = ["--seeds", "6", "--jobs", "1", "--shrink-s", "1", "--drills", "0", "--out", out];
    const { code, stderr } = await faultline(["sim", ...flags, "--target", `${file}:server=no-sync`]);
    expect([code, stderr]).toEqual([1, expect.stringContaining("lost")]);
    const directory = /report +(\S+)\/report\.html/.exec(stderr)?.[1] ?? "";
    expect(readFileSync(join(directory, "members/n1.log"), "utf8")).toContain("serving");
    const stopped = await faultline([
      "replay",
      join(directory, "shrunk.json"),
      "--until-ms",
      "0",
      "--goroutines",
      "n1",
    ]);
    expect(stopped.stdout).toMatch(/goroutines of n1.*main\.main/s);
    expect((await guestScope.run(JSON.parse(readFileSync(join(directory, "shrunk.json"), "utf8")))).verdict).toBe(
      "violated",
    );
  });

  test.for([
    ["server=deaf", /ECONNREFUSED.*n1 is not ready after 8\d+ ms.*waiting for a licence/s],
    ["client=mute", /breaks the check durable without any fault/],
    ["client=typo", /tiny\.mjs:\d+:\d+: read: socket\.get is not a function/],
    ["client=real-file", /leaves virtual time at \S*tiny\.mjs:\d+:\d+: it uses a real file\n.*faultline drill/],
  ] as const)("the trial of %s ends the command", async ([setting, message]) => {
    const { code, stderr } = await faultline(["sim", "--target", `${file}:${setting}`, "--out", temporaryFolder()]);
    expect([code, stderr]).toEqual([2, expect.stringMatching(message)]);
  });

  test("a call that the host lacks leaves the run without a verdict", async () => {
    const { verdict, checks } = await guestScope.run(await planOn(`${file}:server=exec`));
    expect([verdict, checks.find(({ name }) => name === "run-complete")?.detail]).toEqual([
      "unknown",
      expect.stringMatching(/n1 needs .* in main\.main \(main\.go:\d+/),
    ]);
  });

  test("--verify shows the first difference that a client with global state causes", async () => {
    const plan = await planOn(`${file}:client=global-counter`);
    const { verdict, checks } = await guestScope.run(plan, { ...defaultMode, verify: true });
    Reflect.deleteProperty(globalThis, "tinyCalls");
    expect([verdict, checks.at(-1)?.detail]).toEqual([
      "unknown",
      expect.stringMatching(/first: .*"get probe 1\\n"\n +second: .*"get probe \d{2,}\\n"/),
    ]);
  });
});
