/*
 * Starts `faultline run` as a process, in a folder with the programs of programs.ts.
 */

import { execFile } from "node:child_process";
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { expect } from "vitest";
import { builtProgram } from "../../../kit/build.ts";
import { temporaryFolder } from "../../../kit/temporary-folder.ts";
import { programs } from "./programs.ts";

export const node = process.execPath;

/** The limits of etcdctl are too short for a busy machine. */
const patience = { ETCDCTL_DIAL_TIMEOUT: "4m", ETCDCTL_COMMAND_TIMEOUT: "4m" };

const faultLine = /^ *\d+\.\d s {2}.*\n/gm;

export function start(options: readonly string[], command: readonly string[], env: NodeJS.ProcessEnv = {}) {
  const cwd = temporaryFolder(programs);
  const args = [builtProgram, "run", "--out", "out", "--wait-s", "200", ...options, "--", ...command];
  let finish: (ended: { code: unknown; stdout: string; stderr: string; shownFaults: readonly string[] }) => void;
  const ended = new Promise<Parameters<typeof finish>[0]>((resolve) => {
    finish = resolve;
  });
  const child = execFile(node, args, { cwd, env: { ...process.env, ...patience, ...env } }, (error, stdout, stderr) =>
    finish({
      code: error?.code ?? 0,
      stdout,
      stderr: stderr.replace(faultLine, ""),
      shownFaults: stderr.match(faultLine) ?? [],
    }),
  );
  const pids = (): number[] =>
    existsSync(join(cwd, "pids")) ? readFileSync(join(cwd, "pids"), "utf8").trim().split("\n").map(Number) : [];
  return { cwd, child, ended, pids };
}

export const oneMember = ["--members", "1", "--faults", "none"];
export const oneSeed = [...oneMember, "--seed", "1"];
export const once = `'${node}' once.mjs`;

/** With --json, standard error has the words of the result. This one has no note, warning or error. */
export const plainPass = expect.stringMatching(/^(?:(?:run|checked|tried|untested|report|) .*\n)+holds .*\n$/);
