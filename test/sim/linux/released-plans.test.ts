import { globSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { readPlanFile } from "../../../reports/files/plan-file.ts";
import { presentMachine } from "../../../scenarios/plan/machine-label.ts";
import { parsePlan, planFileText } from "../../../scenarios/plan/plan-format.ts";
import { temporaryFolder } from "../../kit/temporary-folder.ts";
import { releasedPath } from "./released-plans.ts";

const names = globSync("*/*.json", { cwd: join(import.meta.dirname, "released/plans") }).map((it) => it.slice(0, -5));
const contentOf = (name: string) => JSON.parse(readFileSync(releasedPath(name), "utf8"));
const read = (content: object) => readPlanFile(temporaryFolder({ "plan.json": JSON.stringify(content) }));

test.for(names)("%s opens, and is written again with the present label", (name) => {
  const { plan, otherMachine } = readPlanFile(releasedPath(name));
  expect(otherMachine).toBe(Number.parseInt(name, 10));
  expect(parsePlan(planFileText(plan))).toEqual({ ok: true, plan, machine: presentMachine, tool: expect.any(String) });
});

test("a plan without a label opens, also with the fields that only its machine has read", () => {
  const { machine: _, ...first } = contentOf("1/store-2");
  const second = { ...first, store: { ...first.store, fetch: "node" }, notesLandmarks: true };
  const { plan } = read(first);
  expect([first, second].map(read)).toMatchObject([{ otherMachine: 1 }, { otherMachine: 2 }]);
  expect(read(second).plan).toEqual(plan);
});

test("only the plan of a simulated program has a label", () => {
  const { builds: _builds, store: _store, ...ofCore } = contentOf("1/store-2");
  expect(read(ofCore)).not.toHaveProperty("otherMachine");
  expect(JSON.parse(planFileText(read(ofCore).plan))).not.toHaveProperty("machine");
});

test("a label may be that of a later release, but must be a number", () => {
  const content = contentOf("6/store-2");
  expect(read({ ...content, machine: presentMachine + 1 }).otherMachine).toBe(presentMachine + 1);
  expect(() => read({ ...content, machine: "new" })).toThrow(/machine/);
});
