// Stores a plan for one failure and then a smaller one, as two searches with --known do.
import { readFileSync, writeFileSync } from "node:fs";
import { KnownFailures } from "../../../../../../dist/reports/files/known-failures.js";
import { fromStored, planFileText } from "../../../../../../dist/scenarios/plan/plan-format.js";

const file = new URL("../../../../../../scenarios/catalog/regression/full-stream-misses-a-notice.json", import.meta.url);
for (const [size, seed] of Object.entries({ large: 1000, small: 1 })) {
  const plan = fromStored({ ...JSON.parse(readFileSync(file, "utf8")), seed });
  writeFileSync(`/notes/${size}`, planFileText(plan));
  const known = new KnownFailures("ci/known");
  known.offer("failure", plan);
  writeFileSync(`/notes/${size}-stored`, "");
  known.settle();
  writeFileSync(`/notes/${size}-settled`, "");
}
