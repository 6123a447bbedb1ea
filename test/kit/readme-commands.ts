/*
 * Reads the commands of the README and the manual, and runs them as a user types them. Environment variables move the
 * member to free ports and extend the time limits of etcdctl. `npx faultline` is the built program.
 */
import assert from "node:assert";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { chmodSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { expect } from "vitest";
import { freePorts } from "../../chaos/cluster/link/free-ports.ts";
import { root } from "../tidy/sources.ts";
import { builtProgram } from "./build.ts";
import { temporaryFolder } from "./temporary-folder.ts";

export interface Command {
  readonly text: string;
  /** Lines that the README shows as output. */
  readonly output: readonly string[];
  /** From a comment such as `# exits with 1`. The default is 0. */
  readonly exitCode?: number;
}

/** Commands, and the files that the reader has saved for them. */
export interface ShellExample {
  readonly files: { readonly [path: string]: string };
  readonly commands: readonly Command[];
}

/** Comments behind a command do not belong to it. */
export function commandsOf(block: string): readonly Command[] {
  return block
    .replaceAll("\\\n", "")
    .split(/^\$ /m)
    .slice(1)
    .map((part) => {
      const [text = "", ...output] = part.trimEnd().split("\n");
      return { text: text.replace(/\s+#.*$/, ""), output, exitCode: Number(/# exits with (\d+)/.exec(text)?.[1] ?? 0) };
    });
}

export const readme = readFileSync(join(root, "README.md"), "utf8");

/** The blocks of the README. The commands of each share a shell. */
export const shells = [...readme.matchAll(/^```console\n([\s\S]*?)^```/gm)]
  .map(([, block = ""]) => commandsOf(block))
  .map((commands) => ({ commands, typed: commands.map(({ text }) => text).join("; ") }));

/** The commands in the README's first table, without `npx faultline`. */
export const firstUses: readonly string[] = [...readme.matchAll(/\| `(.+)` \|$/gm)].map(([, command = ""]) => command);

/** Returns the text of a page in docs. With a heading, it returns only that section and its subsections. */
export function manualPage(name: string, heading?: string): string {
  const text = readFileSync(join(root, "docs", name), "utf8");
  if (heading === undefined) return text;
  // A comment in a code block can look like a heading.
  const headings = [...text.matchAll(/^```.*?^```|^(#+) ([^\n]*)/gms)].flatMap(({ index, 1: marks, 2: title }) =>
    marks === undefined ? [] : { index, level: marks.length, title },
  );
  const own = headings.find(({ title }) => title === heading) ?? assert.fail(`${name} has no heading "${heading}"`);
  return text.slice(own.index, headings.find(({ index, level }) => index > own.index && level <= own.level)?.index);
}

/**
 * Returns the first `console` block of a page of the manual, or of one section. Its files are the blocks above it that
 * begin with their name as a comment, such as `// kv.ts`.
 */
export function firstExampleOf(page: string, heading?: string): ShellExample {
  const [, above, block] = /(.*?)^```console\n(.*?)^```/ms.exec(manualPage(page, heading)) ?? [];
  assert(above !== undefined && block !== undefined, `${heading ?? page} has no console block`);
  const files = [...above.matchAll(/^```\w+\n(?:\/\/|#) (\S+)\n(.*?)^```/gms)].map(([, path, text]) => [path, text]);
  return { files: Object.fromEntries(files), commands: commandsOf(block) };
}

async function memberVariables(): Promise<NodeJS.ProcessEnv> {
  const [client, peer] = (await freePorts(2)).map((port) => `http://127.0.0.1:${port}`);
  return {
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

/** Runs {@link expectToWorkIn} in a new folder with these files. */
export async function expectToWork(
  commands: readonly Command[],
  variables: NodeJS.ProcessEnv = {},
  files: ShellExample["files"] = {},
): Promise<void> {
  const cwd = temporaryFolder({ ...files, npx: `#!/bin/sh\nshift\nexec ${process.execPath} ${builtProgram} "$@"\n` });
  chmodSync(join(cwd, "npx"), 0o755);
  await expectToWorkIn(commands, { cwd, env: { ...process.env, PATH: `${cwd}:${process.env["PATH"]}` } }, variables);
}

/**
 * Expects the exit codes and the output that the page shows. After a command that runs in the background, the shell waits
 * until a member answers.
 *
 * @returns all that the commands have printed
 */
export async function expectToWorkIn(
  commands: readonly Command[],
  { cwd, env }: { readonly cwd: string; readonly env: NodeJS.ProcessEnv },
  variables: NodeJS.ProcessEnv = {},
): Promise<string> {
  const ready = "until npx faultline etcdctl endpoint health 2>/dev/null; do kill -0 $!; sleep 0.1; done";
  const lines = commands.flatMap(({ text, exitCode = 0 }) => {
    // npx passes no signal to the member, so the job gets a process group of its own.
    if (text.endsWith("&")) return ["set -m", text, "set +m", ready];
    return exitCode === 0 ? text : `code=0; ${text} || code=$?; [ $code = ${exitCode} ]`;
  });
  const stopJobs = "for job in $(jobs -p); do kill -- -$job 2>/dev/null || true; done; wait";
  const script = ["set -e", `trap '${stopJobs}' EXIT`, ...lines].join("\n");
  const shell = spawn("bash", ["-c", script], { cwd, env: { ...env, ...(await memberVariables()), ...variables } });
  let output = "";
  shell.stdout.on("data", (text: Buffer) => (output += text));
  shell.stderr.on("data", (text: Buffer) => (output += text));
  const [code] = await once(shell, "close");
  expect(output).toContain(commands.flatMap((command) => command.output).join("\n"));
  expect(code, output).toBe(0);
  return output;
}

/** Runs the {@link firstExampleOf} a page or a section in an empty folder. */
export function expectFirstExampleToWork(page: string, heading?: string): Promise<void> {
  const { commands, files } = firstExampleOf(page, heading);
  return expectToWork(commands, {}, files);
}
