/*
 * Runs before each test file. Most files share their worker process with earlier and later ones.
 */
import * as fc from "fast-check";
import { afterAll, expect, vi } from "vitest";
import { usePartOfPorts } from "../../chaos/cluster/link/free-ports.ts";
import { workersMax } from "./workers.ts";

// The id of the parent separates test runs on the same machine.
usePartOfPorts({ part: process.ppid + Number(process.env["VITEST_POOL_ID"]), parts: workersMax });

// A commit passes or fails in the same way on every run. FAULTLINE_PROPERTY_SEED tries other values.
const propertySeed = process.env["FAULTLINE_PROPERTY_SEED"] ?? "1";
if (!/^(new|-?\d+)$/.test(propertySeed))
  throw new Error(`FAULTLINE_PROPERTY_SEED=${propertySeed}: give a number or "new"`);
fc.configureGlobal(propertySeed === "new" ? {} : { seed: Number(propertySeed) });

afterAll(() => {
  vi.restoreAllMocks();
  vi.unstubAllEnvs();
  vi.useRealTimers();
});

/** Vitest needs seconds to compare a megabyte. Everything except equal bytes of the same class is still left to it. */
function areEqualBytes(a: unknown, b: unknown): true | undefined {
  const isEqual =
    a instanceof Uint8Array && b instanceof Uint8Array && a.constructor === b.constructor && Buffer.compare(a, b) === 0;
  return isEqual ? true : undefined;
}

// The testers of a worker stay from file to file.
const isAdded = Symbol.for("faultline.areEqualBytes");
if (!Reflect.has(globalThis, isAdded)) expect.addEqualityTesters([areEqualBytes]);
Reflect.set(globalThis, isAdded, true);

// Tests make runs fail on purpose. Their commands must not report that to the CI system that runs the tests.
for (const name of ["GITHUB_ACTIONS", "GITHUB_STEP_SUMMARY", "GITLAB_CI"]) delete process.env[name];
