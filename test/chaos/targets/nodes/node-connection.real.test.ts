/*
 * The connection to an operator's node. Here `ssh` counts its logins, and runs its command in a temporary folder.
 */
import { execFileSync } from "node:child_process";
import { chmodSync, existsSync, readFileSync, writeFileSync } from "node:fs";
import { delimiter, join } from "node:path";
import { afterEach, expect, onTestFinished, test, vi } from "vitest";
import { programNamed } from "../../../../chaos/cluster/programs.ts";
import { closeConnections, loginWaitMs, sshWordsOf } from "../../../../chaos/cluster/ssh/connection.ts";
import { commandOn, connectionTo, routeTo, runCommand } from "../../../../chaos/targets/nodes/control/node-commands.ts";
import { withHost } from "../../../../chaos/targets/nodes/discover/host.ts";
import { readNodesFile } from "../../../../chaos/targets/nodes/file/nodes-file.ts";
import { checkNodes } from "../../../../chaos/targets/nodes/preflight.ts";
import { temporaryFolder } from "../../../kit/temporary-folder.ts";
import { waitUntil } from "../../../kit/wait-until.ts";

afterEach(() => {
  closeConnections();
  vi.unstubAllEnvs();
});

function nodeWith(settings: object = {}, sudo = 'shift; exec "$@"') {
  const ssh = `[ "$3" != -V ] || exit 0; cd "$(dirname "$0")"; for line; do :; done; printf '%s\\n' "$line" >>logins; printf Welcome
    SHELL=bash LC_ALL=POSIX SSH_PID=$$ exec sh -c "$line"`;
  const folder = temporaryFolder({
    ssh: `#!/bin/sh\n${ssh}`,
    sudo: `#!/bin/sh\n${sudo}`,
    "nodes.json": JSON.stringify({ nodes: [{ endpoint: "a.invalid:1", ssh: "a.invalid" }], ...settings }),
  });
  for (const name of ["ssh", "sudo"]) chmodSync(join(folder, name), 0o755);
  vi.stubEnv("PATH", `${folder}${delimiter}${process.env["PATH"]}`);
  const file = readNodesFile(join(folder, "nodes.json"));
  const node = file.nodes[0] ?? expect.fail("no node");
  const run = (script: string) => runCommand(commandOn(file, node, { script }), 240);
  const linesOf = (name: string) => readFileSync(join(folder, name), "utf8").trim().split("\n");
  return { file, node, folder, run, linesOf };
}

test("all scripts share one login, run at the same time, and bypass the login shell and its locale", async () => {
  const { run, linesOf } = nodeWith({ sudo: true });
  const waiting = run("until [ -e go ]; do sleep 0.02; done; echo $LC_ALL");
  expect(await run(`cat; printf '%s\\n' "it's" ' \\é!'`)).toBe("it's\n \\é!\n");
  await expect(run("if")).rejects.toThrow(/syntax error/i);
  await expect(run("set -e; echo no >&2; (exit 7); true")).rejects.toThrow("exit code 7: no");
  await run("touch go");
  expect(await waiting).toBe("C\n");
  // fish reads a backslash in quotes differently, and tcsh an exclamation mark or a line break.
  expect(linesOf("logins")).toEqual([expect.stringMatching(/^sudo -n sh -c '[^'\\!]*'$/)]);
});

test.each([
  { sudo: false, shell: "bash" },
  { sudo: true, shell: "sh" },
])("an operator's command and its printed line run in $shell, with the login's locale", async ({ sudo, shell }) => {
  const script = `cat\necho "it's $LC_ALL" >>seen; echo $0 >>shells # a comment`;
  const { file, node, linesOf } = nodeWith({ sudo, commands: { start: script } });
  const command = commandOn(file, node, { script, name: "start", isRepair: true });
  await runCommand(command, 240);
  expect(linesOf("shells")).toEqual([shell]);
  execFileSync("sh", ["-c", command.line]);
  expect(linesOf("seen")).toEqual(["it's POSIX", "it's POSIX"]);
});

test("a script that loses its connection has an unknown outcome, and the next one logs in again", async () => {
  const { run, linesOf, folder } = nodeWith();
  const script = "kill -KILL -$SSH_PID; until [ -e go ]; do sleep 0.02; done; echo late; touch finished";
  await expect(run(script)).rejects.toMatchObject({ isOutcomeUnknown: true, reason: "the connection has ended" });
  await run("touch go");
  await waitUntil(() => existsSync(join(folder, "finished")), "the end of the first script");
  expect(linesOf("logins")).toHaveLength(2);
});

test("an answer does not damage the followed line that it interrupts, and the followed script ends", async () => {
  const { file, node, run, folder } = nodeWith();
  const lines: string[] = [];
  const stop = new AbortController();
  const script = "printf 'first '; echo $$ >pid; until [ -e go ]; do sleep 0.02; done; echo half; exec sleep 240";
  const following = connectionTo(node, routeTo(file, node)).follow(script, stop.signal, (line) => lines.push(line));
  expect(await run("until [ -s pid ]; do sleep 0.02; done; echo answer")).toBe("answer\n");
  writeFileSync(join(folder, "go"), "");
  await waitUntil(() => lines.length > 0, "the line");
  stop.abort();
  await following;
  expect(lines).toEqual(["first half"]);
  await expect(run("kill -0 $(cat pid)")).rejects.toThrow("No such process");
});

/** This `ssh` refuses each login of its own, as for lack of a second factor. */
function nodeBehindMaster(isRunning: boolean) {
  const standIn = nodeWith();
  const path = join(standIn.folder, "ssh");
  const refusal = `case "$*" in
    *"-O check"*) exit ${isRunning ? 0 : 255} ;;
    *ControlPath=none*) echo "a.invalid: Permission denied (keyboard-interactive)." >&2; exit 255 ;;
  esac`;
  writeFileSync(path, readFileSync(path, "utf8").replace("\n", `\n${refusal}\n`));
  const printed = vi.spyOn(process.stderr, "write").mockReturnValue(true);
  onTestFinished(() => printed.mockRestore());
  return { ...standIn, printed: () => printed.mock.calls.join() };
}

test("a refused login goes through the operator's master, also for the due repairs and for init", async () => {
  const { run, file, node, printed } = nodeBehindMaster(true);
  expect(await run("echo in")).toBe("in\n");
  expect(printed()).toContain("uses your ControlMaster");
  expect(commandOn(file, node, { script: ":" }).route).toMatchObject({ usesMaster: true });
  expect(await withHost("a.invalid", async ({ login }) => login)).toBe("a.invalid");
});

test("without a master, a refused login keeps its error", async () => {
  const { run, printed } = nodeBehindMaster(false);
  await expect(run("true")).rejects.toThrow("Permission denied");
  expect(printed()).toBe("");
});

const ssh = programNamed("ssh");

test.skipIf(ssh === undefined)(
  "the real ssh, if installed, uses a master only if ssh-options or the route name it",
  () => {
    const config = join(temporaryFolder({ config: "ControlMaster auto\nControlPath /configured\n" }), "config");
    // With -G, ssh prints its settings, and does not connect.
    let usesMaster = false;
    const pathWith = (...options: string[]) => {
      const route = { login: "a.invalid", sshOptions: ["-G", "-F", config, ...options], usesSudo: false, usesMaster };
      const settings = execFileSync(ssh ?? "", sshWordsOf(route, "sh").slice(1), { encoding: "utf8", stdio: "pipe" });
      return /^controlpath (.*)/m.exec(settings)?.[1];
    };
    expect([pathWith(), pathWith("-S", "/named"), pathWith("-o", "ControlPath=/named")]).toEqual([
      undefined,
      "/named",
      "/named",
    ]);
    usesMaster = true;
    expect(pathWith()).toBe("/configured");
  },
);

test("repeated logins stay below the six in 30 s that ufw refuses", () => {
  const timesMs = [0];
  for (let nowMs = 0; timesMs.length < 20; timesMs.push(nowMs)) nowMs += loginWaitMs(timesMs, nowMs);
  for (const fromMs of timesMs)
    expect(timesMs.filter((ms) => ms >= fromMs && ms <= fromMs + 30_000).length).toBeLessThan(6);
  // ufw counts a refused login twice, so its block ends only if at most two precede a login within 30 s.
  const lastMs = timesMs.pop() ?? 0;
  expect(timesMs.filter((ms) => lastMs - ms <= 30_000)).toHaveLength(2);
  expect(loginWaitMs([0, 1_000], 60_000)).toBe(0);
});

test.each([
  ["sorry, you must have a tty to run sudo", "!requiretty"],
  ["a password is required", "NOPASSWD"],
])("sudo's error %j gets the remedy %s", async (error, remedy) => {
  const { file } = nodeWith({ sudo: true }, `echo 'sudo: ${error}' >&2; exit 1`);
  await expect(checkNodes(file, [])).rejects.toThrow(remedy);
});
