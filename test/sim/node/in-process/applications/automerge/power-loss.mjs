import { at, scenario, workload } from "faultline";

export default scenario({
  name: "power-loss",
  why: "No acknowledged write is lost when all nodes lose power.",
  workload: workload({ clients: 1, operationsPerSecond: 10, operations: { put: 1 } }),
  faults: [at(500).powerLossOfAll(), at(600).restart("all")],
  durationMs: 700,
});
