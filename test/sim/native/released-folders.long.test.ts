/*
 * Plans of services, a compose file, a crash test and `faultline crash` keep the digests that a release has recorded in
 * them on machine 4. `.ci/run` runs this file. Never record these digests again.
 */
import assert from "node:assert";
import { chmodSync, copyFileSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test, vi } from "vitest";
import { guestOfTarget } from "../../../sim/campaign/guest-targets.ts";
import { nativeBuildsOf } from "../../../sim/campaign/store-builds.ts";
import { HostFiles } from "../../../sim/guest/native/files/host-files.ts";
import { runOnGuests } from "../../../sim/guest/scope.ts";
import { subjectOf } from "../../../sim/guest/subject-of.ts";
import { defaultMode } from "../../../sim/scope.ts";
import { whyNoImages, writeImage } from "../../kit/images.ts";
import { temporaryFolder } from "../../kit/temporary-folder.ts";
import { buildMsMax, whyNoGo } from "../guest/go.ts";
import { whyNotNative, whyNotOn } from "./native.ts";

const released = join(import.meta.dirname, "released");
const visitCommands = ["singleton_driver_visit", "eventually_once"];
const { entryAt } = HostFiles.prototype;
let program = "";

/** The commands are copies of one static program, so a run uses no file of this computer. */
function folderWith(commands: readonly string[], texts: { readonly [name: string]: string } = {}): string {
  const folder = join(temporaryFolder(), "commands");
  mkdirSync(folder);
  for (const name of commands) copyFileSync(program, join(folder, name));
  for (const [name, text] of Object.entries(texts)) writeFileSync(join(folder, name), text);
  return folder;
}

const folders = {
  services() {
    // The line of a service runs in /bin/sh, so guests get the static program there.
    const bin = folderWith(["sh"]);
    vi.spyOn(HostFiles.prototype, "entryAt").mockImplementation(function (this: HostFiles, path, realPath) {
      return entryAt.call(this, path, path === "/bin" ? bin : realPath);
    });
    return folderWith(visitCommands, { Procfile: "db: serve\n" });
  },
  compose() {
    const services = { db: { image: "visits:1", command: ["/serve"] } };
    const folder = folderWith(visitCommands, { "compose.json": JSON.stringify({ services }) });
    writeImage(join(folder, "images"), "visits:1", { layers: [{ serve: { content: readFileSync(program) } }] });
    return folder;
  },
  /** Each check fails if it sees what the other has written. */
  checks: () => folderWith(["singleton_driver_add", "eventually_a", "eventually_b"]),
  crash() {
    const from = folderWith([], { list: "ada\n".repeat(3_000) });
    chmodSync(join(from, "list"), 0o644);
    const titles = [{ file: "singleton_driver_command", title: "upper" }];
    const copy = { format: 1, from, named: [], include: [], readOnly: [], titles };
    return folderWith(["singleton_driver_command"], { "faultline-copy.json": JSON.stringify(copy) });
  },
};

const lack = whyNotNative() ?? whyNotOn("x86-64") ?? whyNoGo() ?? whyNoImages();
describe.skipIf(lack)(`machine 4${lack ? ` (${lack})` : ""}`, () => {
  beforeAll(async () => {
    vi.stubEnv("CGO_ENABLED", "0");
    const [build] = await nativeBuildsOf(join(released, "store.mjs"), { visits: "./visits" });
    assert(build);
    program = build.path;
  }, buildMsMax);
  afterAll(() => void vi.unstubAllEnvs());

  test.for<[kind: keyof typeof folders, fault: string, verdict: string]>([
    ["services", "long-outage", "holds"],
    ["services", "lost-reply", "violated"],
    ["services", "power-loss", "holds"],
    ["compose", "long-outage", "holds"],
    ["compose", "lost-reply", "violated"],
    ["checks", "kill", "holds"],
    ["checks", "killed-recovery", "violated"],
    ["crash", "failed-read", "holds"],
    ["crash", "full-disk", "holds"],
    ["crash", "power-loss", "holds"],
  ])("%s-%s replays with its recorded digest", async ([kind, fault, verdict], { onTestFinished }) => {
    onTestFinished(() => void vi.restoreAllMocks());
    const guest = await guestOfTarget(`${folders[kind]()}:PATH=/bin`);
    assert(guest);
    const plan = JSON.parse(readFileSync(join(released, `plans/${kind}-${fault}.json`), "utf8"));
    const { result } = await runOnGuests(subjectOf(guest).adopt(plan), defaultMode, {});
    expect([plan.machine, plan.digest]).toEqual([4, expect.stringMatching(/^[\da-f]{16}$/)]);
    expect([result.digest, result.verdict]).toEqual([plan.digest, verdict]);
  });
});
