/*
 * The plans that earlier releases wrote, and their digests on the present simulated machine. After a deliberate change
 * of that machine, FAULTLINE_REWRITE=1 records the digests again.
 */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect } from "vitest";

/** @param name the label of its machine and its name, such as "6/store-2" */
export const releasedPath = (name: string): string => join(import.meta.dirname, `released/plans/${name}.json`);

export function expectRecordedDigest(name: string, digest: string | undefined): void {
  const path = releasedPath(name).replace(/\.json$/, ".digest");
  if (process.env["FAULTLINE_REWRITE"] === "1") writeFileSync(path, `${digest}\n`);
  expect(`${digest}\n`).toBe(readFileSync(path, "utf8"));
}
