/*
 * Runs the commands that the project's README prints, as a user types them. Environment variables move the member to free
 * ports and extend the time limits of etcdctl. `npx faultline` is the built program, a search gets one second, one job
 * and a fixed seed, and no failure is shrunk.
 */
import { spawn } from "node:child_process";
import { chmodSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, describe, expect, test } from "vitest";
import { freePorts } from "../chaos/cluster/link/free-ports.ts";
import { failedChecks, runIn, saysBusy } from "./chaos/drill/drill-plan.ts";
import { builtProgram } from "./kit/build.ts";
import { whyNoEtcdctl } from "./kit/real-members.ts";
import { whyNoRedis } from "./kit/redis.ts";
import { root } from "./tidy/sources.ts";

interface Command {
  readonly text: string;
  /** Lines that the README shows as output. */
  readonly output: readonly string[];
}

/** Comments behind a command do not belong to it. */
function commandsOf(block: string): readonly Command[] {
  return block
    .split(/^\$ /m)
    .slice(1)
    .map((part) => {
      const [text = "", ...output] = part.trimEnd().split("\n");
      return { text: text.replace(/\s+#.*$/, ""), output };
    });
}

const readme = readFileSync(join(root, "README.md"), "utf8");
const blocks = [...readme.matchAll(/^```console\n([\s\S]*?)^```/gm)].map(([, block = ""]) => commandsOf(block));
const scripts: { readonly [name: string]: string } = JSON.parse(
  readFileSync(join(root, "package.json"), "utf8"),
).scripts;
/** The packages etcd-client and etcd-server are installed together. */
const noEtcd = whyNoEtcdctl();
const folder = mkdtempSync(join(tmpdir(), "faultline-readme-"));
afterAll(() => rmSync(folder, { recursive: true, force: true }));

async function environment(): Promise<NodeJS.ProcessEnv> {
  writeFileSync(join(folder, "npx"), `#!/bin/sh\nshift\nexec ${process.execPath} ${builtProgram} "$@"\n`);
  chmodSync(join(folder, "npx"), 0o755);
  const [client, peer] = (await freePorts(2)).map((port) => `http://127.0.0.1:${port}`);
  return {
    ...process.env,
    PATH: `${folder}:${process.env["PATH"]}`,
    ETCD_LISTEN_CLIENT_URLS: client,
    ETCD_ADVERTISE_CLIENT_URLS: client,
    ETCD_LISTEN_PEER_URLS: peer,
    ETCD_INITIAL_ADVERTISE_PEER_URLS: peer,
    ETCD_INITIAL_CLUSTER: `default=${peer}`,
    ETCDCTL_ENDPOINTS: client,
    ETCDCTL_DIAL_TIMEOUT: "4m",
    ETCDCTL_COMMAND_TIMEOUT: "4m",
  };
}

/** A drill takes its default seed from the clock. This search runs one plan, and not every plan gets a verdict. */
const shortened = (command: string): string =>
  command
    .replace(/--shrink-s \d+/, "--shrink-s 0")
    .replace(/--search-s \d+/, "--search-s 1 --seed 1 --jobs 1 --shrink-s 0");

/** Runs the commands in one shell. After one that runs in the background, waits until a member answers. */
async function run(commands: readonly Command[]): Promise<{ readonly code: number | null; readonly output: string }> {
  const ready = "until npx faultline etcdctl endpoint health 2>/dev/null; do sleep 0.1; done";
  const lines = commands.flatMap(({ text }) => (text.endsWith("&") ? [text, ready] : shortened(text)));
  const script = ["set -e", "trap 'kill $(jobs -p) 2>/dev/null || true; wait' EXIT", ...lines].join("\n");
  const shell = spawn("bash", ["-c", script], { cwd: folder, env: await environment() });
  let output = "";
  shell.stdout.on("data", (text: Buffer) => (output += text));
  shell.stderr.on("data", (text: Buffer) => (output += text));
  const code = await new Promise<number | null>((resolve) => shell.once("close", resolve));
  return { code, output };
}

/** Whether a drill has failed only at known bugs of etcd 3.4, as the README announces. They depend on timing. */
function showsKnownBugsOfEtcd(output: string): boolean {
  const path = /^violated \S+ seed \d+ on etcd:.*^ {2}report +(\S+)\/report\.html$/ms.exec(output)?.[1];
  return path !== undefined && failedChecks(runIn(join(folder, path))).length === 0;
}

function exitCodesOf(command: string, output: string): readonly number[] {
  // A drill is undecided on a machine that cannot keep its time limits, and says so.
  if (saysBusy(output) && !/^ *(?:\d+ s +)?violated /m.test(output)) return [0, 3];
  // A search may find any of etcd's released bugs.
  if (/--search-s .*--target etcd/.test(command)) return [0, 1];
  return [showsKnownBugsOfEtcd(output) ? 1 : 0];
}

/** Each command gets its own shell, except those that follow a command in the background. */
function shellsOf(commands: readonly Command[]): (readonly Command[])[] {
  const background = commands.findIndex(({ text }) => text.endsWith("&"));
  if (background === -1) return commands.map((command) => [command]);
  return [...shellsOf(commands.slice(0, background)), commands.slice(background)];
}

test("the README shows commands", () => {
  expect(blocks.length).toBeGreaterThanOrEqual(4);
});

describe("a command of the README works as typed", () => {
  for (const commands of blocks.flatMap(shellsOf)) {
    const name = commands.map(({ text }) => text).join("; ");
    if (name.startsWith("npm ")) {
      // Running them here would start this test again; CI runs them on a clean clone.
      test(name, () => {
        const known = ["install", ...Object.keys(scripts)];
        for (const part of name.split(" && ")) expect(known).toContain(part.replace(/^npm (?:run )?/, ""));
      });
      continue;
    }
    const whySkipped = name.includes("--target etcd@")
      ? "it downloads and compiles etcd"
      : (name.includes("--target etcd") && noEtcd) || (name.includes("--target redis") && whyNoRedis());
    test.skipIf(whySkipped)(whySkipped ? `${name}: ${whySkipped}` : name, async () => {
      const { code, output } = await run(commands);
      expect(output).toContain(commands.flatMap((command) => command.output).join("\n"));
      expect(exitCodesOf(name, output), output).toContain(code);
    });
  }
});
