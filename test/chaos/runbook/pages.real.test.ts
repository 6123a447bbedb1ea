/*
 * The parts of runbooks that need no member: pages, options, the comparison of answers, and the check of requests.
 */
import { spawnSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { runbook as run } from "../../../chaos/cli/index.ts";
import { runbooks } from "../../../scenarios/catalog/runbooks/index.ts";
import { checkNoFailedRequest } from "../../../scenarios/catalog/runbooks/load.ts";
import { isExpected, type Step } from "../../../scenarios/catalog/runbooks/runbook.ts";
import { unitLines } from "../../../scenarios/catalog/runbooks/service-steps.ts";
import { operatorSite } from "../../../scenarios/catalog/runbooks/site.ts";
import { printedBy } from "../../kit/printed.ts";
import { manualPage } from "../../kit/readme-commands.ts";
import { root } from "../../tidy/sources.ts";

const runbook = (...args: string[]) => printedBy(() => run(args));

test("the list and the manual name every runbook", async () => {
  const names = runbooks.map(({ name }) => name);
  expect((await runbook()).stdout.match(/^\S+/gm)).toEqual(names);
  const manual = manualPage("member-recovery.md", "Runbooks");
  expect(names.filter((name) => !manual.includes(`\`${name}\``))).toEqual([]);
});

const pages = runbooks.flatMap((each) => [each.sizeMin ?? 1, 5].map((size) => ({ ...each, size })));

test.each(pages)("the page of $name for $size is valid bash with only the user's values", async (page) => {
  const { name, tls } = page;
  const roles = page.roles(page.size);
  const members = roles.map((_, number) => `db${number}=db${number}.example:4001:7001`).join(",");
  const flags = ["--members", members, "--data-dir=/srv/kv/", "--service=kv", ...(tls === false ? [] : ["--tls"])];
  const { code, stdout } = await runbook(name, "--print", ...flags);
  expect(code).toBe(0);
  expect(stdout).not.toMatch(/192\.0\.2|127\.0|\bm[1-6]\b|2379|2380|\/var\/lib|undefined|Crash|rm -r/);
  const input = [...stdout.matchAll(/^```bash\n([^`]*)```/gm)].map(([, lines]) => lines).join("");
  const steps = stdout.slice(stdout.indexOf("## 1."));
  for (const number of roles.keys()) expect(steps).toContain(`db${number}`);
  expect(input).toContain("db0.example:4001");
  expect(spawnSync("bash", ["-n"], { input, encoding: "utf8" })).toMatchObject({ status: 0, stderr: "" });
  for (const variable of ["ID", "REVISION"]) {
    if (input.includes(`$${variable}`)) expect(input.split(`$${variable}`)[0]).toContain(`${variable}=$(`);
  }
});

test("a new member may have the name and the host of the dead one", async () => {
  const { stdout } = await runbook("replace-member", "--print", "--members=a=h,b=i,c=j,c=j");
  expect(stdout).toContain("member add c --learner --peer-urls=http://j:2380");
});

test("the package contains the unit that the runbooks write", () => {
  const site = operatorSite({ program: "faultline", tls: false, members: [] });
  expect(readFileSync(join(root, "chaos/member/faultline.service"), "utf8")).toBe(
    `${unitLines(site, site.machines[0]).join("\n")}\n`,
  );
});

test.each([
  ["replace-membr", "replace-member"],
  ["--print", "needs the name"],
  ["stop-leader --members a=h", "need --print"],
  ["replace-member --print --members a=h", "needs 4, in this order: member, member, dead member, new member"],
  ["rolling-restart --print --members a=h,b=i", "is for clusters of 3 to 9 members"],
  ["stop-leader --print --members a=h,a=i,c=j", "the name a twice"],
  ["stop-leader --print --members a=$(id)", "is not NAME=HOST"],
  ["stop-leader --print --members a=10.0.0.256", "invalid IP address"],
  ["stop-leader --print --members a=h:1:65536", "two different ports"],
  ["stop-leader --print --data-dir /", "absolute path"],
  ["old-machine-image --target etcd", "follow replace-member instead"],
  ["enable-peer-tls --tls", "remove --tls"],
  ["--continue /no/such/run", "no runbook waits in /no/such/run"],
])("runbook %s is refused with the remedy", async (line, remedy) => {
  expect(await runbook(...line.split(" "))).toEqual({ code: 2, stdout: "", stderr: expect.stringContaining(remedy) });
});

test.each<[Partial<Step>, number | undefined, string, boolean]>([
  [{ answer: ["b …", "a"] }, 0, "warning\n a\nb [1]", true],
  [{ answer: ["OK"] }, 0, "NOT OK", false],
  [{ answer: ["a.c"] }, 0, "abc", false],
  [{ answer: ["a", "a"] }, 0, "a", false],
  [{ answer: ["OK"] }, 1, "OK", false],
  [{ fails: true }, 1, "", true],
  [{ fails: true }, 0, "", false],
  [{ fails: true }, undefined, "", false],
  [{ saves: "ID" }, 0, "\n", false],
])("a step %j with exit code %s and output %j passes: %s", (step, exitCode, output, passes) => {
  expect(isExpected({ title: "", ...step }, { exitCode, output, stdout: output })).toBe(passes);
});

test("a request fails if it was sent and not answered; a refused connection and the write of a step do not count", () => {
  const calls = [1, 2].map((id) => ({ id, atMs: 0, operation: { op: "range", key: "k" } as const }));
  const history = ["connection refused", "connection lost", "sent by a step"].map(
    (error, position) => ({ type: "return", id: position + 1, client: 1, atMs: 5, outcome: "unknown", error }) as const,
  );
  const result = checkNoFailedRequest(history, {
    clients: [{ client: 1, home: 0, timeoutMs: 1, failover: true, calls }],
  });
  expect(result).toMatchObject({ verdict: "violated", violations: [{ calls: [2] }] });
});
