/*
 * Only a recorded digest shows that a change has altered a machine. Two long tests beside this one replay the plans.
 */
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { newestMachine } from "../../../scenarios/plan/machine-version.ts";

/** The first machine on which each kind of target needs a plan. A plan's name begins with its kind. */
const firstMachines = { store: 1, services: 4, crash: 4, mount: 5, suite: 5 };
const machines = Array.from({ length: newestMachine }, (_, index) => index + 1);

test.for(machines)("machine %i has a pinned plan of each kind of target", (machine) => {
  const folder = join(import.meta.dirname, `released/plans/${machine}`);
  const names = readdirSync(folder);
  const kinds = Object.entries(firstMachines).flatMap(([kind, first]) => (first <= machine ? kind : []));
  expect(names.map((name) => name.split("-")[0])).toEqual(expect.arrayContaining(kinds));
  const pinned = { machine, digest: expect.stringMatching(/^[\da-f]{16}$/) };
  for (const name of names) expect(JSON.parse(readFileSync(join(folder, name), "utf8")), name).toMatchObject(pinned);
});
