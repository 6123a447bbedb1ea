/*
 * The file of an operator's nodes, and what a drill never does to them.
 */
import { join } from "node:path";
import { expect, test } from "vitest";
import { run as drillCommand } from "../../../../chaos/cli/drill/drill-command.ts";
import { commandLinesOf } from "../../../../chaos/targets/nodes/dry-run.ts";
import { commandWarningsOf } from "../../../../chaos/targets/nodes/file/command-warnings.ts";
import { planOnNodes, whyNotOnNodes } from "../../../../chaos/targets/nodes/file/node-plan.ts";
import { type NodesFile, readNodesFile } from "../../../../chaos/targets/nodes/file/nodes-file.ts";
import { quorumProblemOf } from "../../../../chaos/targets/nodes/file/quorum.ts";
import { KeyScope } from "../../../../chaos/targets/nodes/keys/key-scope.ts";
import type { PlannedFault } from "../../../../scenarios/plan/faults/faults.ts";
import { at } from "../../../../scenarios/plan/faults/timeline.ts";
import type { PlannedOperation } from "../../../../scenarios/plan/plan.ts";
import { printedBy } from "../../../kit/printed.ts";
import { temporaryFolder } from "../../../kit/temporary-folder.ts";
import { drillPlanOf } from "../../drill/drill-plan.ts";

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
  [`${oneNode}commands: { halt: x }`, ":4: commands.halt: is an unknown field"],
  [`${oneNode}commands: { steady: x }`, ":4: commands.steady: runs on no node; move it"],
  [`${oneNode}commands: { copy: x }`, "only one of the commands copy and restore"],
  [`${oneNode}systemd: etcd*`, ':4: systemd: "etcd*" is not valid'],
  [`${oneNode}systemd: etcd\ncommands: { delay: x }`, "add the command undelay"],
  [`${oneNode}systemd: etcd\ncommands: { heal: x }`, "heal cannot undo the preset's cut"],
  [`${oneNode}systemd: etcd\ncommands: { pause: { local: x } }`, "add the command resume"],
  [`${oneNode}  - { endpoint: b:1, ssh: a }\nsystemd: etcd`, "n2 has the same login and server"],
  [`${oneNode}docker: etcd\npodman: etcd`, "it has docker and podman; keep one"],
  [`${oneNode}systemd: kubelet\nstatic-pod: etcd`, "it has systemd and static-pod; keep one"],
  [`${oneNode}docker: a b`, "the name of a container"],
  [`${oneNode}data-dir: data`, "write an absolute path"],
  ["nodes: [{ endpoint: a:1, container: b }]\nsystemd: etcd", "the preset and sudo need a login; add ssh"],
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

test("a container can have a number", () => {
  const file = write("number.yaml", "nodes: [{ endpoint: 127.0.0.1:1, container: 101 }]");
  expect(readNodesFile(file).nodes).toMatchObject([{ container: "101" }]);
});

function threeNodes(settings: object) {
  const nodes = ["a", "b", "c"].map((host) => ({ endpoint: `${host}.invalid:2379`, ssh: `admin@${host}.invalid` }));
  return readNodesFile(write("three.json", JSON.stringify({ nodes, ...settings })));
}

const now = at(0);
const preset = { systemd: "etcd", "data-dir": "/data" };
const commands = { kill: "a", start: "b", pause: "c", resume: "d", cut: "e {peer}", heal: "f" };
const further = [
  ...[now.terminate("n1"), now.slowLinks("n1", { delayMs: 50, bytesPerSecond: 0 }), now.powerLoss("n1")],
  ...[now.copyDisk("n1", "a"), now.restoreDisk("a"), now.clockJump("n1", 5), now.clockJump("n1", -5)],
  ...[now.wipeDisk("n1"), now.fillDisk("n1"), now.defragment("n1"), now.removeMember("n1")],
];

test.each([
  [{ commands }, []],
  [{ commands, allow: ["lostDisk", "powerLoss"] }, []],
  [{ commands: { ...commands, copy: { local: "g" }, restore: { local: "h" } } }, ["copyDisk", "restoreDisk"]],
  [preset, ["terminate", "slowLinks"]],
  [{ ...preset, allow: ["lostDisk", "clockBack"] }, ["terminate", "slowLinks", "copyDisk", "restoreDisk", "clockJump"]],
  // The spellings of 0.6.0.
  [
    { ...preset, allow: ["staleSnapshots", "clockJumps"] },
    ["terminate", "slowLinks", "copyDisk", "restoreDisk", "clockJump", "clockJump"],
  ],
])("the file %j allows only these further faults: %j", (settings, allowed) => {
  const file = threeNodes(settings);
  expect(further.flatMap(({ fault }) => (whyNotOnNodes(file, fault) === undefined ? fault.fault : []))).toEqual(
    allowed,
  );
});

test.each<[boolean, PlannedFault[]]>([
  [false, [now.kill("leader"), now.restart("leader"), now.kill("leader")]],
  [false, [now.kill("n1"), now.isolate("n1"), now.healAll(), now.pause("n2")]],
  [false, [now.copyDisk("n1", "a"), now.kill("n2"), now.restart("all"), now.restoreDisk("a")]],
  [false, [now.partition(["n1"], ["n2", "n3"]), now.slowLinks("all", { delayMs: 50, bytesPerSecond: 0 })]],
  [true, [now.kill("leader"), now.kill("leader")]],
  [true, [now.kill("n1"), now.resume("all"), now.isolate("follower")]],
  [true, [now.pause("n1"), now.copyDisk("n2", "a")]],
  [true, [now.partition(["n1"], ["n2"])]],
  [false, [now.partition(["leader", "follower"])]],
  [false, [now.partition(["leader"]), now.healNetwork(), now.partition(["follower", "follower"])]],
  [true, [now.partition(["leader"], ["follower"])]],
  [true, [now.partition(["leader", "n1"], ["follower"])]],
  [true, [now.kill("n1"), now.partition(["leader", "follower"])]],
  [true, [now.slowLinks("all", { delayMs: 900, bytesPerSecond: 0 })]],
  [true, [now.killAll()]],
])("by default, a drill refuses to take the quorum: %s for %j", (isRefused, faults) => {
  const file = threeNodes({ ...preset, allow: ["lostDisk"] });
  const advice = expect.stringMatching(/more voters than .*, add them; otherwise .*keep-quorum: false/);
  expect(quorumProblemOf(file, { scenario: "mine", seed: 1, faults })).toEqual(isRefused ? advice : undefined);
});

test("a sole voter, and a file with keep-quorum: false, may lose the quorum", () => {
  const problemOn = (file: NodesFile) => quorumProblemOf(file, { scenario: "mine", seed: 1, faults: [now.killAll()] });
  const sole = { ...preset, nodes: [{ endpoint: "a.invalid:2379", ssh: "a.invalid" }] };
  expect(problemOn(threeNodes({ ...preset, "keep-quorum": false }))).toBeUndefined();
  expect(problemOn(threeNodes(sole))).toBeUndefined();
  expect(problemOn(threeNodes({ ...sole, "keep-quorum": true }))).toContain("could take the quorum");
});

test("a dry run lists the cuts of a partition with roles for each node", () => {
  const text = commandLinesOf(threeNodes(preset), [drillPlanOf([now.partition(["leader", "follower"])], 1)]).join("\n");
  for (const node of ["n1", "n2", "n3"]) expect(text).toMatch(new RegExp(`^cut, on .*${node} `, "m"));
  expect(text).toMatch(/partition.*"leader","follower".* runs cut/);
});

test("a dry run names the nodes of each command", () => {
  const file = threeNodes({ ...preset, commands: { pause: { local: "freeze" }, resume: { local: "thaw" } } });
  const text = commandLinesOf(file, [drillPlanOf([now.kill("n2"), now.pause("leader")], 1)]).join("\n");
  expect(text).toContain("kill, on n2 (admin@b.invalid, sudo):\n    systemctl kill --signal=KILL etcd");
  expect(text).toMatch(/^pause, on n1 \(from this machine\), n2 .*, n3 .*:\n {4}freeze$/m);
  expect(text).not.toContain("nft");
});

test("a dry run says which repairs it has not tried", () => {
  const file = threeNodes({ ...preset, commands: { resume: "thaw" } });
  const lines = commandLinesOf(file, [drillPlanOf([now.kill("n2"), now.pause("n1"), now.isolate("n1")], 1)]);
  expect(lines.slice(-2).join("\n")).toMatch(
    /^note .*not tried .*\(start, heal\).*\nnote .*not tried your own repairs \(resume\)/,
  );
});

test.each(["101", "0123", "12e4"])("the container %s keeps its spelling", (id) => {
  expect(readNodesFile(write("one.yaml", `${oneNode}    container: ${id}`)).nodes[0]?.container).toBe(id);
});

test.each([
  [{ start: "ctl start {contianer}" }, ["start has the unknown placeholder {contianer}"]],
  [{ start: { local: "ctl {peer} {delay_ms}" } }, ["{peer}; its placeholders are {container}", "{delay_ms}"]],
  [{ pause: "docker kill --signal=STOP etcd" }, ["restart policy"]],
  [{ heal: `ctl {peer} \${HOME} {a,b} {} '{{end}}' %{http_code}` }, []],
])("the commands %j get the warnings %j", (own, warnings) => {
  const file = threeNodes({ commands: { ...commands, ...own } });
  expect(commandWarningsOf(file)).toEqual(warnings.map((text) => expect.stringContaining(text)));
});
