/*
 * Runs the commands that the project's README prints, as a user types them. Environment variables move the member to free
 * ports, and `npx faultline` is the built program.
 */
import { spawn } from "node:child_process";
import { chmodSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, describe, expect, test } from "vitest";
import { freePorts } from "../chaos/cluster/link/free-ports.ts";
import { builtProgram } from "./kit/build.ts";
import { whyNoEtcdctl } from "./kit/real-members.ts";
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
  };
}

/** Runs the commands in one shell. After one that runs in the background, waits until a member answers. */
async function run(commands: readonly Command[]): Promise<{ readonly code: number | null; readonly output: string }> {
  const ready = "until npx faultline etcdctl endpoint health 2>/dev/null; do sleep 0.1; done";
  const lines = commands.flatMap(({ text }) => (text.endsWith("&") ? [text, ready] : [text]));
  const script = ["set -e", "trap 'kill $(jobs -p) 2>/dev/null || true; wait' EXIT", ...lines].join("\n");
  const shell = spawn("bash", ["-c", script], { cwd: folder, env: await environment() });
  let output = "";
  shell.stdout.on("data", (text: Buffer) => (output += text));
  shell.stderr.on("data", (text: Buffer) => (output += text));
  const code = await new Promise<number | null>((resolve) => shell.once("close", resolve));
  return { code, output };
}

/** Whether the only failed check is the one that the README announces for etcd 3.4. It depends on timing. */
function showsEarlyProgressOfEtcd(output: string): boolean {
  const failed = output.match(/^ {2}(?:violated|unknown) .*$/gm) ?? [];
  return (
    /^violated \S+ seed \d+ on etcd:/m.test(output) &&
    failed.length > 0 &&
    failed.every((line) => /^ {2}violated watch: .* progress notification /.test(line))
  );
}

test("the README shows commands", () => {
  expect(blocks.length).toBeGreaterThanOrEqual(4);
});

describe("a command of the README works as typed", () => {
  for (const commands of blocks) {
    const installs = commands.filter(({ text }) => text.startsWith("npm install"));
    for (const { text } of installs) {
      // Running them here would start this test again; CI runs them on a clean clone.
      test(text, () => {
        const script = /^npm install && npm (?:run )?([\w:]+)$/.exec(text)?.[1] ?? "";
        expect(Object.keys(scripts)).toContain(script);
      });
    }
    if (installs.length > 0) continue;
    const name = commands.map(({ text }) => text).join("; ");
    const isSkipped = name.includes("--target etcd") && noEtcd !== undefined;
    test.skipIf(isSkipped)(isSkipped ? `${name}: ${noEtcd}` : name, async () => {
      const { code, output } = await run(commands);
      expect(output).toContain(commands.flatMap((command) => command.output).join("\n"));
      expect(code, output).toBe(showsEarlyProgressOfEtcd(output) ? 1 : 0);
    });
  }
});
