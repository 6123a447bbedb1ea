/*
 * The run of a search that has each kind of fault, on a native server with one habit at a time.
 */
import { execFileSync } from "node:child_process";
import { join } from "node:path";
import { expect, test } from "vitest";
import { guestOfTarget } from "../../../sim/targets/guest-targets.ts";
import { guestScope } from "../../../sim/targets/scope.ts";
import { subjectOf } from "../../../sim/targets/subject-of.ts";
import { repetitions } from "../../kit/repetitions.ts";
import { temporaryFolder } from "../../kit/temporary-folder.ts";
import { whyNotNative } from "./native.ts";

const [source, file] = [join(import.meta.dirname, "lasting/server.c"), join(import.meta.dirname, "lasting/store.mjs")];

/** The costly ones come last. */
const cases: [string, RegExp][] = [
  ["takes-sigpipe", /^members-stay-up: .*SIGPIPE/],
  ["trusts-clock", /durable: .* is lost/],
  ["tears-log", /members-stay-up: .*the journal is torn/],
  ["polls", /^idle: .*polls or computes .* in poll_closed_pipe/],
  ["redials", /^idle: .*connection attempts/],
  ["leaks-sockets", /^leaks: n1 gathers sockets with clients that have left/],
  ["leaks-files", /^leaks: n1 gathers descriptors of \/data\/k/],
  ...["keeps-segments", "has-pool", "polls-briefly", "always-polls", "closes-late"].map((habit): [string, RegExp] => [
    habit,
    /^$/,
  ]),
];

test.for(cases.slice(0, repetitions({ short: 8, full: cases.length })))(
  "a server that %s gets the findings %s",
  async ([habit, findings], { skip }) => {
    const reason = whyNotNative();
    skip(reason !== undefined, reason);
    const program = join(temporaryFolder(), "server");
    execFileSync("gcc", ["-w", "-pthread", source, "-o", program]);
    const guest = await guestOfTarget(`${file}:program=${program},habit=${habit}`, "native");
    const { planOf, searched } = subjectOf(guest ?? expect.unreachable("a store is a guest"));
    const { checks, plan } = await guestScope.run(planOf(searched, 8));
    const failed = checks.filter(({ verdict }) => verdict !== "holds");
    expect(plan).toMatchObject({ features: expect.arrayContaining(["rounds/eachFault"]) });
    expect(failed.map(({ name, detail }) => `${name}: ${detail}`).join("\n")).toMatch(findings);
    if (failed.length === 0) expect(checks.map(({ name }) => name)).toEqual(expect.arrayContaining(["idle", "leaks"]));
  },
);
