/*
 * `except` and `limits` of a store file.
 */
import { expect, test } from "vitest";
import { seededRandom } from "../../../../chaos/member/random.ts";
import { at } from "../../../../scenarios/plan/faults/timeline.ts";
import { exceptionsOf } from "../../../../scenarios/targets/store/contract.ts";
import { factsOf, validStore } from "../../../../scenarios/targets/store/facts.ts";
import { Settings } from "../../../../scenarios/targets/store/settings.ts";
import { planOnStore } from "../../../../scenarios/targets/store/store-plan.ts";
import { drillPlanOf } from "../../../chaos/drill/drill-plan.ts";
import { partsOfSubject } from "../../../worlds/store-facts.ts";

const read = (parts: object) =>
  factsOf(
    validStore(
      { default: { ...partsOfSubject({ kind: "store" }), connect: () => undefined, ...parts } },
      new Settings([]),
    ),
  );

test.each([
  [{ except: { failover: "why" } }, "check", "failover", "this part of majority: why"],
  [{ except: { "disk-recovery": "why" } }, "check", "disk-recovery", "this part of progress: why"],
  [{ except: { pause: "why" } }, "fault", "pause", "the kinds pause, stall: why"],
  [{ except: { idle: "it compacts", leaks: undefined } }, "check", "idle", "it: it compacts"],
])("%j is listed as not tested", (parts, kind, name, reason) => {
  expect(exceptionsOf(read(parts))).toMatchObject([{ kind, name, reason: `the store file excludes ${reason}` }]);
});

test.each([
  ["fillDisk", ["failSync", "kill"]],
  ["failingDisk", ["kill"]],
])("a file that excludes %s gets only %j", (name, kept) => {
  const plan = drillPlanOf(
    [at(1).fillDisk("n1"), at(2).failSync("n1", { persistent: false }), at(3).kill("n1")],
    1_000,
  );
  const faults = kept.map((fault) => ({ fault: { fault } }));
  expect(planOnStore(plan, read({ except: { [name]: "why" } }), seededRandom)).toMatchObject({ faults });
});

test.each([
  [{ connect: undefined }, /store.connect: is missing; add a function that returns the client/],
  [{ promisses: [] }, /store.promisses: is an unknown field; did you mean promises\?/],
  [{ except: ["idle"] }, /store.except: .*not an object/],
  [{ except: { powerloss: "a cache" } }, /store.except.powerloss: .*powerLoss/],
  [{ except: { idle: true } }, /store.except.idle: true is no reason/],
  [{ except: { idle: " " } }, /is no reason/],
  [{ limits: { start: 5 } }, /store.limits.start: .*startMs/],
  [{ callMs: 3_000 }, /store.callMs: /],
])("%j is refused", (parts, message) => {
  expect(() => read(parts)).toThrow(message);
});
