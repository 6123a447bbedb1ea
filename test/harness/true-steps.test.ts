/*
 * The comparison of steps with their history notices each kind of wrong step.
 */
import { expect, test } from "vitest";
import type { FaultEvent } from "../../scenarios/history/history.ts";
import { faultMistakesOf } from "./true-steps.ts";

const history: readonly FaultEvent[] = [
  { type: "fault", atMs: 5, fault: "kill", members: ["n1"], result: "done", detail: "" },
  { type: "fault", atMs: 5, fault: "cutOneWay", members: ["n2", "n3"], result: "done", detail: "" },
];
const [kill, cut] = ["n1 is killed", "messages from n2 to n3 are lost"];

test.for([
  ["true steps", 0, [kill, cut]],
  ["a wrong node", 2, ["n2 is killed", cut]],
  ["a further node", 2, ["n1 and n2 is killed", cut]],
  ["a wrong kind", 2, ["n1 is paused", cut]],
  ["a power loss for a kill", 2, ["n1 loses power", cut]],
  ["a wrong direction", 2, [kill, "messages from n3 to n2 are lost"]],
  ["a missing fault at the time of another", 1, [kill]],
  ["a repeated step", 1, [kill, kill, cut]],
] as const)("with %s, the number of mistakes is %i", ([, count, texts]) => {
  const steps = texts.map((text) => ({ atMs: 5, kind: "fault", text }) as const);
  expect(faultMistakesOf(steps, history)).toHaveLength(count);
});
