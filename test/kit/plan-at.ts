/*
 * Reads a plan file for a test that runs it in its own process.
 */
import { readFileSync } from "node:fs";
import type { Plan } from "../../scenarios/plan/plan.ts";
import { parsePlan } from "../../scenarios/plan/plan-format.ts";

export function planAt(file: string | URL): Plan {
  const reading = parsePlan(readFileSync(file, "utf8"));
  if (!reading.ok) throw new Error(`${file}: ${reading.error}`);
  return reading.plan;
}
