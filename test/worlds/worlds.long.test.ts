/*
 * Each subject that both worlds can run gets the same verdict in both, for the same reason, and true reports.
 */
import { spawnSync } from "node:child_process";
import { expect, test } from "vitest";
import { temporaryFolder } from "../kit/temporary-folder.ts";
import { buildMsMax } from "../sim/go/go.ts";
import { withCommands } from "./commands.ts";
import { type BrokenRow, brokenRows, correctRows, type Row } from "./subjects.ts";
import { expectTrueReportsIn } from "./true-steps.ts";

const rows: readonly (Row & Partial<BrokenRow>)[] = [...brokenRows, ...correctRows];

/** A simulated node has no folder that a power loss spares. */
const runsInBoth = (row: Row): boolean =>
  row.kind === "store" ? !row.flaws?.includes("logIsElsewhere") : row.kind === "guest" && row.scenario !== undefined;

test.each(rows.filter(runsInBoth))("$kind that $name", { timeout: buildMsMax }, async (row) => {
  const folder = temporaryFolder();
  const [sim, drill] = await withCommands(row, folder, async ({ alone: [program = "", _world, ...options] }) =>
    [["sim", "--drills", "0"], ["drill"]].map((world) => {
      const out = temporaryFolder();
      const { status, stdout, stderr } = spawnSync(process.execPath, [program, ...world, ...options, "--out", out], {
        cwd: folder,
      });
      // A store file that is refused has no run.
      expect(expectTrueReportsIn(out) > 0 || status === 2, `${stdout}${stderr}`).toBe(true);
      return { status, output: `${stdout}${stderr}` };
    }),
  );
  expect(sim?.status, `${sim?.output}\n${drill?.output}`).toBe(drill?.status);
  expect(sim?.status === 0).toBe(row.shows === undefined);
  for (const world of [sim, drill]) expect(world?.output).toMatch(row.shows ?? /holds/);
});
