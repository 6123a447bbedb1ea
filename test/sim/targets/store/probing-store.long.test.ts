/*
 * The client of one store file finds the same sockets and the same HTTP in the simulator as in a drill.
 */
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { run as drill } from "../../../../chaos/cli/drill/drill-job.ts";
import { sim } from "../../../../sim/cli/index.ts";
import { printedBy } from "../../../kit/printed.ts";
import { temporaryFolder } from "../../../kit/temporary-folder.ts";
import { buildMsMax, whyNoGo } from "../../go/go.ts";

const file = join(import.meta.dirname, "probing-store", "store.mjs");
const calm = `import { scenario, workload } from "faultline";
const calls = workload({ clients: 2, operationsPerSecond: 30, operations: { put: 1, get: 1 } });
export default scenario({ name: "calm", cluster: { voters: 1 }, workload: calls, faults: [], durationMs: 1_000 });`;

/** Returns the lines of the probes in the client's log of a run. */
async function probesIn(command: (argv: readonly string[]) => Promise<number>): Promise<readonly string[]> {
  const [out, scenario] = [temporaryFolder(), join(temporaryFolder({ "calm.mjs": calm }), "calm.mjs")];
  const { stderr } = await printedBy(() =>
    command(["--from", scenario, "--seed", "1", "--target", file, "--out", out]),
  );
  const log = readdirSync(out, { recursive: true, encoding: "utf8" }).find((path) => path.endsWith("client.log"));
  return readFileSync(join(out, log ?? expect.unreachable(stderr)), "utf8").match(/^probe .*/gm) ?? [];
}

test.skipIf(whyNoGo())("with Go: each probe prints the same in both worlds", { timeout: buildMsMax }, async () => {
  const real = await probesIn(drill);
  expect(real).toContain("probe end with 3 MB: 3000000");
  expect(await probesIn(sim)).toEqual(real);
});
