/*
 * The plans that repeat findings about other servers: their bugs, and one documented default of kine. They need those
 * servers, so only their format is tested here.
 */
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { parsePlan } from "../../scenarios/plan/plan-format.ts";

const files = ["plans", "simulated"].flatMap((folder) =>
  readdirSync(join(import.meta.dirname, folder)).map((file) => [folder, file] as const),
);
const page = readFileSync(join(import.meta.dirname, "../../docs/results.md"), "utf8");

test.each(files)("%s/%s is a valid plan, and the page of results describes it", (folder, file) => {
  expect(parsePlan(readFileSync(join(import.meta.dirname, folder, file), "utf8"))).toMatchObject({ ok: true });
  expect(page).toContain(`\`${file.replace(".json", "")}\``);
});
