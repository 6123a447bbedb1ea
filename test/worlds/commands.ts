/*
 * Prepares a subject, and gives the command lines that test it in each way.
 */
import { execFileSync } from "node:child_process";
import { cpSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { buildSync } from "esbuild";
import { buildsOfTarget } from "../../sim/targets/etcd/etcd-builds.ts";
import { guestOfTarget } from "../../sim/targets/guest-targets.ts";
import { programs } from "../chaos/targets/client/programs.ts";
import { builtProgram } from "../kit/build.ts";
import type { Replacement } from "../planted/command/code-change.ts";
import { readBugs } from "../planted/command/planted-bugs.ts";
import { PlantedCopy } from "../planted/command/planted-copy.ts";
import type { StoreSubject, Subject } from "./subjects.ts";

/** The arguments of Node. */
export interface Commands {
  readonly alone: readonly string[];
  /**
   * `faultline run` has seeds instead of a search, and no shards. An endless search must go on after a failure.
   * Otherwise its first result is its last output, and SIGINT can arrive while Node exits.
   */
  readonly search: (length: "short" | "endless") => readonly string[];
  readonly hasShards: boolean;
  readonly excused: readonly string[];
  /** Standard output or error has this when the first run has ended. */
  readonly afterFirstRun: RegExp;
}

/** @param folder the working directory of the commands */
export async function withCommands<Result>(
  subject: Subject,
  folder: string,
  use: (commands: Commands) => Promise<Result>,
): Promise<Result> {
  mkdirSync(join(folder, "excused", "other"), { recursive: true });
  const cause = { format: "faultline-cause", version: 2, cause: "leases: lease-expired-early" };
  writeFileSync(join(folder, "excused", "other", "cause.json"), JSON.stringify(cause));
  switch (subject.kind) {
    case "store":
      return use(commandsOfStore(subject, folder));
    case "core": {
      const { changes = [], scenario } = subject;
      const [bug] = readBugs();
      if (bug === undefined || changes.length === 0) return use(commandsOfSim([builtProgram, "sim"], folder, scenario));
      const planted = { ...bug, change: { ...bug.change, replacements: changes } };
      return PlantedCopy.using(planted, "sim/cli/sim-command.ts", ({ main }) =>
        use(commandsOfSim([main], folder, scenario)),
      );
    }
    case "etcd": {
      const target = `etcd@${checkOutEtcd(subject.changes, folder)}`;
      await buildsOfTarget(target);
      const commands = commandsOfSim([builtProgram, "sim", "--target", target], folder);
      // On a busy machine, the time limit of a short search would cut off the first run.
      const short = [...commands.alone, "--search-runs", "1"];
      return use({ ...commands, search: (length) => (length === "short" ? short : commands.search(length)) });
    }
    case "guest": {
      const target = `${join(import.meta.dirname, "../sim/targets/store/tiny-store/tiny.mjs")}:server=${subject.server}`;
      await guestOfTarget(target);
      const { scenario = 'faults: [at(500).pause("n1"), at(600).resume("n1")]' } = subject;
      return use(
        commandsOfSim([builtProgram, "sim", "--target", target], folder, `cluster: { voters: 1 }, ${scenario}`),
      );
    }
    case "program": {
      for (const [name, text] of Object.entries(programs)) writeFileSync(join(folder, name), text);
      const run = (...more: string[]) => [
        builtProgram,
        "run",
        ...subject.options,
        "--verbose",
        "--wait-s",
        "200",
        "--shrink-s",
        "0",
        ...more,
        "--",
        ...subject.command,
      ];
      return use({
        // With --seed, no run with an aimed fault would follow.
        alone: run("--seeds", "1"),
        search: (length) => (length === "short" ? run("--seeds", "2") : run("--seeds", "1000", "--keep-going")),
        hasShards: false,
        excused: run("--seeds", "1", "--ignore", "endless-retry"),
        afterFirstRun: /^tried .* → (?:holds|unknown|violated)$/m,
      });
    }
  }
}

function writeScenario(folder: string, fields: string): string[] {
  const text = `import { at, workload } from "faultline";\nexport default { name: "outage", ${fields} };`;
  writeFileSync(join(folder, "outage.ts"), text);
  return ["--from", "outage.ts"];
}

function commandsOf(start: readonly string[], afterFirstRun: RegExp): Commands {
  const common = [...start, "--jobs", "1", "--shrink-s", "0"];
  const alone = [...common, "--seed", "1"];
  return {
    alone,
    search: (length) => [...alone, "--search-s", ...(length === "short" ? ["1"] : ["600", "--keep-going"])],
    hasShards: true,
    excused: [...alone, "--accepted", "excused"],
    afterFirstRun,
  };
}

function commandsOfStore(subject: StoreSubject, folder: string): Commands {
  const server = join(folder, "server.mjs");
  const entryPoints = [join(import.meta.dirname, "store-server.ts")];
  buildSync({ entryPoints, outfile: server, bundle: true, platform: "node", format: "esm" });
  const lines = [
    `import { storeOf } from ${JSON.stringify(join(import.meta.dirname, "store-file.ts"))};`,
    `export default storeOf(${JSON.stringify(subject)}, ${JSON.stringify(server)});`,
  ];
  writeFileSync(join(folder, "store.ts"), lines.join("\n"));
  // Only a write within an outage exposes a client's cache. On a busy machine, a late power loss shortens its outage.
  const { except = {} } = subject;
  const stop = "powerLoss" in except ? "kill" : "powerLoss";
  const outage = "kill" in except ? "" : `, at(1500).${stop}("n1"), at(2800).restart("n1")`;
  const faults = `at(500).pause("n1"), at(800).resume("n1")${outage}`;
  const from = writeScenario(folder, `cluster: { voters: 1 }, faults: [${faults}], durationMs: 5000`);
  return commandsOf(
    [builtProgram, "drill", "--target", "./store.ts", ...from],
    /^tried .* → (?:holds|unknown|violated)$/m,
  );
}

function commandsOfSim(start: readonly string[], folder: string, fields = ""): Commands {
  const defaults = 'durationMs: 2000, faults: [at(500).kill("leader"), at(1000).restart("all")]';
  const from = writeScenario(folder, `...{ ${defaults} }, ${fields}`);
  return commandsOf([...start, ...from, "--json"], /"verdict"|\d+ runs, /);
}

/** Returns a checkout of the module `server` of etcd 3.7.5 with these changes. */
function checkOutEtcd(changes: readonly Replacement[], folder: string): string {
  const module = "go.etcd.io/etcd/server/v3@v3.7.5";
  const { Dir } = JSON.parse(
    execFileSync("go", ["mod", "download", "-json", module], { cwd: folder, encoding: "utf8" }),
  );
  const server = join(folder, "etcd", "server");
  cpSync(Dir, server, { recursive: true });
  execFileSync("chmod", ["-R", "u+w", server]);
  const edit = (path: string, change: (text: string) => string): void => {
    const text = readFileSync(join(server, path), "utf8");
    if (change(text) === text) throw new Error(`the change does not fit ${path} of ${module}`);
    writeFileSync(join(server, path), change(text));
  };
  // The other modules of the repository come from their releases.
  edit("go.mod", (text) => text.replace(/^.*=> \.\.?\/.*$/gm, ""));
  for (const { path, find, replacement } of changes) edit(path, (text) => text.replace(find, replacement));
  mkdirSync(join(folder, "etcd", "api", "version"), { recursive: true });
  writeFileSync(join(folder, "etcd", "api", "version", "version.go"), 'package version\nvar Version = "3.7.5"\n');
  return join(folder, "etcd");
}
