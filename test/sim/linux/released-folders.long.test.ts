/*
 * Plans of services, compose files, a crash test, `faultline crash` and `faultline test` that earlier releases wrote
 * have their recorded digests on the present machine. `.ci/run` runs this file.
 */
import assert from "node:assert";
import { chmodSync, copyFileSync, existsSync, mkdirSync, readFileSync, utimesSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test, vi } from "vitest";
import { readPlanFile } from "../../../reports/files/plan-file.ts";
import { isStepPlan } from "../../../scenarios/plan/any-plan.ts";
import { HostFiles } from "../../../sim/linux/files/host-files.ts";
import { defaultMode } from "../../../sim/scopes/scope.ts";
import { guestOfTarget } from "../../../sim/targets/guest-targets.ts";
import { runOnGuests } from "../../../sim/targets/scope.ts";
import { nativeBuildsOf } from "../../../sim/targets/store/store-builds.ts";
import { subjectOf } from "../../../sim/targets/subject-of.ts";
import { whyNoImages, writeImage } from "../../kit/images.ts";
import { temporaryFolder } from "../../kit/temporary-folder.ts";
import { buildMsMax, whyNoGo } from "../go/go.ts";
import { whyNotNative, whyNotOn } from "./native.ts";
import { expectRecordedDigest, releasedPath } from "./released-plans.ts";

const released = join(import.meta.dirname, "released");
const visitCommands = ["singleton_driver_visit", "eventually_once"];
const { entryAt } = HostFiles.prototype;
const list = "ada\n".repeat(3_000);
let program = "";

/** The commands are copies of one static program, so a run uses no file of this computer. */
function folderWith(commands: readonly string[], texts: { readonly [name: string]: string } = {}): string {
  const folder = join(temporaryFolder(), "commands");
  mkdirSync(folder);
  for (const name of commands) copyFileSync(program, join(folder, name));
  for (const [name, text] of Object.entries(texts)) writeFileSync(join(folder, name), text);
  return folder;
}

/** The line of a service runs in /bin/sh, so guests get the static program there. */
function replaceShell(): void {
  const bin = folderWith(["sh"]);
  vi.spyOn(HostFiles.prototype, "entryAt").mockImplementation(function (this: HostFiles, path, realPath) {
    return entryAt.call(this, path, path === "/bin" ? bin : realPath);
  });
}

/** The real path of a project enters the digest. Other checkouts may use the folder at the same time, so it stays. */
function fixedProject(): string {
  const project = "/tmp/faultline-released-project";
  mkdirSync(project, { recursive: true });
  for (const [name, text] of Object.entries({ list, Procfile: "db: ./serve\n" })) {
    const path = join(project, name);
    if (existsSync(path)) continue;
    writeFileSync(path, text);
    chmodSync(path, 0o644);
    utimesSync(path, 1_790_000_000, 1_790_000_000);
  }
  return project;
}

function folderWithContainers(services: object): string {
  const folder = folderWith(visitCommands, { "compose.json": JSON.stringify({ services }) });
  writeImage(join(folder, "images"), "visits:1", { layers: [{ serve: { content: readFileSync(program) } }] });
  return folder;
}

const db = { image: "visits:1", command: ["/serve"] };
const folders = {
  services() {
    replaceShell();
    return folderWith(visitCommands, { Procfile: "db: serve\n" });
  },
  compose: () => folderWithContainers({ db }),
  /** The task adds the visitor to the file of the server, so the check sees her twice. */
  mount() {
    const sharing = { ...db, working_dir: "/shared", volumes: [{ type: "volume", source: "all", target: "/shared" }] };
    return folderWithContainers({
      task: { ...sharing, command: ["/serve", "singleton_driver_add"] },
      db: { ...sharing, depends_on: { task: { condition: "service_completed_successfully" } } },
      twin: sharing,
    });
  },
  /** Each check fails if it sees what the other has written. */
  checks: () => folderWith(["singleton_driver_add", "eventually_a", "eventually_b"]),
  crash(machine: number) {
    const titles = [{ file: "singleton_driver_command", title: "upper" }];
    const copy = { format: machine > 4 ? 2 : 1, from: fixedProject(), named: [], include: [], readOnly: [], titles };
    return folderWith(["singleton_driver_command"], { "faultline-copy.json": JSON.stringify(copy) });
  },
  suite() {
    replaceShell();
    const settings = ["strict=true", "driver=suite", "disks=none", "except=clockJump", "localhost=shared"];
    const titles = [{ file: "singleton_driver_visit", title: "visit" }];
    const project = { format: 1, from: fixedProject(), files: ["Procfile"], settings, titles };
    return folderWith(["singleton_driver_visit"], { "faultline-project.json": JSON.stringify(project) });
  },
};

const lack = whyNotNative() ?? whyNotOn("x86-64") ?? whyNoGo() ?? whyNoImages();
describe.skipIf(lack)(`released folders${lack ? ` (${lack})` : ""}`, () => {
  beforeAll(async () => {
    vi.stubEnv("CGO_ENABLED", "0");
    const [build] = await nativeBuildsOf(join(released, "store.mjs"), { visits: "./visits" });
    assert(build);
    program = build.path;
  }, buildMsMax);
  afterAll(() => void vi.unstubAllEnvs());

  test.for<[machine: number, kind: keyof typeof folders, fault: string, verdict: string]>([
    [4, "compose", "long-outage", "holds"],
    [4, "compose", "lost-reply", "violated"],
    [4, "checks", "kill", "holds"],
    [4, "checks", "killed-recovery", "violated"],
    [4, "crash", "power-loss", "holds"],
    [5, "services", "long-outage", "holds"],
    [5, "services", "lost-reply", "violated"],
    [5, "crash", "failed-read", "holds"],
    [5, "crash", "full-disk", "holds"],
    [5, "suite", "long-outage", "holds"],
    [6, "services", "power-loss", "holds"],
    [6, "mount", "long-outage", "violated"],
    [6, "crash", "power-loss", "holds"],
    [6, "suite", "lost-reply", "holds"],
  ])("%i/%s-%s repeats its digest", async ([machine, kind, fault, verdict], { onTestFinished }) => {
    onTestFinished(() => void vi.restoreAllMocks());
    const guest = await guestOfTarget(`${folders[kind](machine)}:PATH=/bin`);
    assert(guest);
    const name = `${machine}/${kind}-${fault}`;
    const { plan } = readPlanFile(releasedPath(name));
    assert(!isStepPlan(plan));
    const { result } = await runOnGuests(subjectOf(guest).adopt(plan), defaultMode, {});
    expect(result.verdict).toBe(verdict);
    expectRecordedDigest(name, result.digest);
  });
});
