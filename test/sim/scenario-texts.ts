/*
 * Scenario files whose runs take only milliseconds.
 */

/** `fields` stand in line 3 and replace the defaults. */
export const scenarioText = (fields = ""): string => `import { at, faults, scenario, workload } from "faultline";
const small: object = { name: "mine", durationMs: 1_000, workload: workload({ clients: 1, operationsPerSecond: 5, watchers: 0, operations: { put: 1 } }) };
export default scenario({ ...small, cluster: { voters: 3, swarm: false }, ...{ ${fields} } });
`;

const deadLinks = "link: { minDelayMs: 1, maxDelayMs: 1, lossPpm: 1_000_000, duplicatePpm: 0, reorderPpm: 0 }";

/** All messages between members are lost, so every seed fails. */
export const failingScenario = scenarioText(deadLinks);

/** Reads are answered, and every write is refused. Unlike silence, that error gives a cause that can be excused. */
export const failingWithAnswers = scenarioText(
  "cluster: { voters: 1, swarm: false, config: { requestBytesMax: 1 } }, workload: workload({ clients: 4, operationsPerSecond: 20, watchers: 0, operations: { put: 1, serializableGet: 1 } })",
);
