/*
 * The node that has answered a store's client, as the bytes of its connections show it.
 */
import { expect, test } from "vitest";
import type { HistoryEvent } from "../../../scenarios/history/history.ts";
import { TraceRecorder } from "../../../sim/world/trace-recorder.ts";

const history: HistoryEvent[] = [
  {
    type: "meta",
    format: 1,
    scenario: "s",
    seed: 1,
    world: "sim",
    target: "",
    members: ["n1", "n2", "n3"],
    startRevision: 1,
  },
  { type: "call", id: 1, client: 1, atMs: 0, member: "n1", operation: { op: "put", key: "k", value: "v" } },
  { type: "return", id: 1, client: 1, atMs: 5, outcome: "ok", revision: 1, raftTerm: 0, answer: { op: "put" } },
];

test.each([
  ["another node", [["client", "n2"]], "n2"],
  ["the called node", [["client", "n1"]], undefined],
  [
    "two nodes at once",
    [
      ["client", "n2"],
      ["client", "n3"],
    ],
    undefined,
  ],
  ["a node for its peer", [["n3", "n2"]], undefined],
] as const)("a call that ends with the bytes of %s", (_case, connections, expected) => {
  const recorder = new TraceRecorder(() => ({ atMs: 5, historyLength: 1 }));
  for (const [client, server] of connections) recorder.tapsOf({ client, server, decode: () => [] }).response.arrived(1);
  const returned = recorder.withAnsweringNodes(history).find((event) => event.type === "return");
  expect(returned?.answeredBy).toBe(expected);
});
