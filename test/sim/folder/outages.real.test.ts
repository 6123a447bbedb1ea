/*
 * What each fault at a point of a service does, in single runs.
 */
import assert from "node:assert";
import { describe, expect, test } from "vitest";
import { findingsOf } from "../../../scenarios/findings/causes.ts";
import { baselinesOf, withCommands } from "../../../scenarios/folder/search/plans.ts";
import type { PointFault } from "../../../scenarios/plan/folder-plan.ts";
import { guestOfTarget } from "../../../sim/campaign/guest-targets.ts";
import { keptFolder } from "../../../sim/guest/servers/folder/subject.ts";
import { subjectOf } from "../../../sim/guest/subject-of.ts";
import { resultOfWorld } from "../../../sim/guest/world/result.ts";
import { whyNotNative } from "../native/native.ts";
import { client, counterFiles } from "./counter-service.ts";
import { folderWith } from "./scripts.ts";

type Files = { readonly [name: string]: string };
type First = Omit<PointFault, "during" | "point">;

/** The fault hits the first point of its machine. The check fails with the requests that the service has got. */
async function causesOf(fault: First, files: Files): Promise<string[]> {
  const eventually_a = client("echo got $(</notes/log); exit 1");
  const guest = await guestOfTarget(folderWith({ ...counterFiles(), eventually_a, ...files }));
  assert(guest?.folder !== undefined);
  const [subject, [plan]] = [subjectOf(guest), baselinesOf(keptFolder(guest.folder), 1)];
  assert(plan !== undefined);
  const pointFaults = [{ ...fault, during: "drivers", point: 1 } as const];
  const result = await subject.run(subject.complete(withCommands(plan, { pointFaults })), {}, resultOfWorld);
  return findingsOf(result).map(({ cause }) => cause.replace(/^.*?_a: /, ""));
}

const driver = (text: string): Files => ({ singleton_driver_a: client(text) });
const skew = "ask now; ((reply - EPOCHSECONDS > 70)) && ask ahead";
const longPause = { by: "pause", node: "db", forMs: 75_000 } as const;

const lack = whyNotNative();
describe.skipIf(lack)(`a fault of a service${lack ? ` (${lack})` : ""}`, () => {
  test.each<[string, First, Files, string]>([
    ["a lost reply has had its effect", { by: "lostReply", node: "db" }, {}, "got first retry, after a lost reply"],
    ["a retry overtakes its request", { by: "lateRequest", node: "test" }, {}, "got retry first, after a late request"],
    [
      "a pause holds its send back for its whole length",
      { ...longPause, node: "worker" },
      { ...counterFiles("sleep 7; ask stale"), ...driver("sleep 70; ask newer") },
      "got newer stale, after a pause",
    ],
    [
      "only the commands reach a service that has lost its peers",
      { by: "peerPartition", node: "db" },
      { ...counterFiles("sleep 7; ask peer"), ...driver("ask first && sleep 5 && ask second") },
      "got first second, after a partition",
    ],
    [
      "a service has more than a few seconds after SIGTERM",
      { by: "shutDown", node: "worker" },
      counterFiles("[ -e /notes/log ] || { trap 'sleep 20; ask last; exit' TERM; sleep 7; : >file; }"),
      "got first last, after SIGTERM",
    ],
    [
      "a clock is wrong for ten seconds",
      { by: "clockJump", node: "db", jumpMs: 75_000 },
      driver(`ask first; ${skew}; sleep 11; ${skew}; true`),
      "got first now ahead now, after a clock jump",
    ],
    [
      "a command that stops the faults also sets the clock right",
      { by: "clockJump", node: "db", jumpMs: 75_000 },
      driver(`ask first; $ANTITHESIS_STOP_FAULTS 60; sleep 1; ${skew}; true`),
      "got first now, after a clock jump",
    ],
    [
      "an outage does not count against commandMs",
      longPause,
      { ".env": "commandMs=5000", ...driver("{ echo first >&3; read <&3; } 3<>/dev/tcp/db/8000; ask second") },
      "got first second, after a pause",
    ],
    [
      "a driver may give up during a long outage",
      longPause,
      driver("ask first; sleep 30; echo enough; exit 1"),
      "got first, after a pause",
    ],
  ])("%s", async (_, fault, files, cause) => {
    expect(await causesOf(fault, files)).toEqual([cause]);
  });

  test("a long outage excuses no error after its repair", async () => {
    const files = { ...driver("ask first; sleep 80; echo sold twice; exit 1"), eventually_a: "true" };
    expect(await causesOf(longPause, files)).toEqual(["sold twice, after a pause"]);
  });
});
