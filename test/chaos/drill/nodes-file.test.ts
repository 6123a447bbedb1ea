/*
 * The file of an operator's nodes, and what a drill never does to them.
 */
import { join } from "node:path";
import { expect, test } from "vitest";
import { run as drillCommand } from "../../../chaos/drill/commands/drill-command.ts";
import { KeyScope } from "../../../chaos/drill/targets/nodes/key-scope.ts";
import { planOnNodes } from "../../../chaos/drill/targets/nodes/node-plan.ts";
import { readNodesFile } from "../../../chaos/drill/targets/nodes/nodes-file.ts";
import type { PlannedOperation } from "../../../scenarios/plan/plan.ts";
import { printedBy } from "../../kit/printed.ts";
import { temporaryFolder } from "../../kit/temporary-folder.ts";
import { drillPlanOf } from "./drill-plan.ts";

const write = (name: string, text: string): string => join(temporaryFolder({ [name]: text }), name);

const oneNode = "nodes:\n  - endpoint: 127.0.0.1:1\n    ssh: a\n";

test("a drill never compacts the operator's store or changes its users", () => {
  const file = readNodesFile(write("one.yaml", oneNode));
  const plan = drillPlanOf([], 1);
  const only = (operation: PlannedOperation) =>
    planOnNodes(
      { ...plan, clients: plan.clients.slice(0, 1).map((it) => ({ ...it, calls: [{ id: 1, atMs: 0, operation }] })) },
      file,
    );
  expect(only({ op: "compact", revisionBack: 0 })).toMatchObject({ clients: [{ calls: [] }] });
  expect(only({ op: "login", user: "a", password: "b" })).toHaveProperty("problem");
  const scope = new KeyScope(1n, 1);
  expect(scope.request({ type: "compact", revision: 1, physical: false })).toBeUndefined();
  expect(scope.request({ type: "authDisable" })).toBeUndefined();
});

test.each([
  ["", ":1: the file: null is not an object"],
  ["nodes: []", ":1: nodes: is empty"],
  ["nodes: *all", ":1: *all has no anchor"],
  ["nodes:\n  - ssh: a", ":2: nodes[0].endpoint: is missing; add it\n"],
  [oneNode.replace("ssh: a", "ssh: -p 22 a"), ':3: nodes[0].ssh: "-p 22 a" is not valid; write HOST'],
  [`${oneNode}commands: { stop: x }`, ":4: commands.stop: is an unknown field"],
  [`${oneNode}commands: { kill: x }`, "its command kill cannot be undone; add the command start"],
  [`${oneNode}commands: { cut: x, heal: y }`, "its command cut has no {peer}"],
  [`${oneNode}commands: { start: a\u00a0b }`, ":4: this line has a no-break space"],
  ["nodes: [{ endpoint: a:1 }]\ncommands: { kill: x, start: y }", "its commands have no place to run; add ssh"],
  [`${oneNode}user: root`, ":4: user: has no password"],
  [oneNode, "name the scenarios for your own nodes"],
])("the file %j is refused before any command", async (text, message) => {
  const { code, stderr } = await printedBy(() => drillCommand(["--target", `nodes:${write("bad.yaml", text)}`]));
  expect({ code, stderr }).toEqual({ code: 2, stderr: expect.stringContaining(message) });
});
