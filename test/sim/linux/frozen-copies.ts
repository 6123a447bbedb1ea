/*
 * Finds the frozen copies of remembered programs among the real processes.
 */
import { readdirSync, readFileSync } from "node:fs";
import { unlessFailsWith } from "../../../reports/host/paths.ts";

/** Returns undefined for a process that has ended. */
export const readProc = (id: number, file: string) =>
  unlessFailsWith(["ENOENT", "ESRCH"], () => readFileSync(`/proc/${id}/${file}`, "latin1"));

/** Also has the running programs that stem from a copy. */
export const copiesOf = (parentId: number | undefined): number[] =>
  readdirSync("/proc")
    .map(Number)
    .filter(
      (id) => id > 0 && new RegExp(String.raw`\(faultline-\d+\) . ${parentId} `).test(readProc(id, "stat") ?? ""),
    );
