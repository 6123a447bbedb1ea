/*
 * A node that runs the command of a store file. Its log has no known format.
 */
import { readFileSync } from "node:fs";
import { stripVTControlCharacters } from "node:util";
import { type DirectoryNode, nodeAt } from "../../../../scenarios/disk/file-tree.ts";
import type { PlannedMember } from "../../../../scenarios/plan/plan.ts";
import { cachedPathOf } from "../../compile/cache.ts";
import { describeMissing } from "../../machine/missing-call.ts";
import type { GuestProcess, Launch } from "../../machine/process.ts";
import { optimizeLate, Program } from "../../wasm/program.ts";
import { GuestNode } from "../../world/node.ts";
import type { LogLine, Stage } from "../../world/stage.ts";
import { dataDirectory, ipOf, type PreparedNode } from "./preparation.ts";

export interface NodeCommand {
  /** Of the build. */
  readonly hash: string;
  readonly words: readonly string[];
  readonly variables: ReadonlyMap<string, string>;
}

interface NodeParts {
  readonly command: NodeCommand;
  readonly files: PreparedNode["files"];
  readonly stopMs: number | undefined;
}

/** Go's library, and the packages in which a stall differs little from a slow network or a slow log. */
const neverStalls = new RegExp(
  [
    "^(?:archive|bufio|bytes|compress|container|context|crypto|database|encoding|errors|expvar|flag|fmt|hash|html)[./]",
    "^(?:internal|io|log|math|mime|net|os|path|reflect|regexp|runtime|sort|strings|sync|syscall|text|time|unique|vendor)[./]",
    "^(?:golang\\.org/x|google\\.golang\\.org|go\\.uber\\.org/zap|go\\.opentelemetry\\.io|github\\.com/prometheus)[./]",
    "^[^(]*(?:log|logger|logging|logrus|metrics)(?:/v\\d+)?\\.[^/]*$",
  ].join("|"),
);

export class StoreNode extends GuestNode {
  readonly #command: NodeCommand;

  constructor(stage: Stage, planned: PlannedMember, { command, files, stopMs }: NodeParts) {
    super(stage, planned, {
      ip: ipOf(stage.plan.members.indexOf(planned)),
      stopMs,
      isOwn: (name) => !neverStalls.test(name),
    });
    this.#command = command;
    this.#addFiles(files);
  }

  /** Without `isLeader`, nothing else would end its role "paused". */
  override resume(): boolean {
    const wasPaused = super.resume();
    if (wasPaused && this.belief === undefined) this.believe({ role: "follower", term: 0 });
    return wasPaused;
  }

  protected launch(options: Launch): GuestProcess {
    const { name, stage } = this;
    const { hash, words, variables: own } = this.#command;
    const variables = new Map([["HOSTNAME", name], ["HOME", dataDirectory], ["PWD", "/"], ...own]);
    return programOf(hash).start(
      {
        ...options,
        invocation: { words, variables, onTest: () => undefined },
        onMissingCall: (call) => stage.giveUp(describeMissing(name, call)),
      },
      0,
    );
  }

  protected read(line: string): void {
    this.stage.log(this.name, logLineOf(line));
  }

  #addFiles(files: PreparedNode["files"]): void {
    const { tree } = this.machine.disk;
    const paths = files.map((file) => ({ ...file, path: `${dataDirectory}/${file.path}` }));
    for (const { path, permissions, bytes } of [
      { path: dataDirectory, permissions: 0o700, bytes: undefined },
      ...paths,
    ]) {
      const [name = "", ...folders] = path.split("/").slice(1).reverse();
      const directory = folders.reduceRight((parent: DirectoryNode, folder) => {
        const found = nodeAt({ directory: parent, name: folder });
        return found?.type === "directory" ? found : parent;
      }, tree.root);
      const node = bytes === undefined ? tree.newDirectory(permissions) : tree.newFile(permissions);
      tree.add({ directory, name }, node);
      if (node.type === "file" && bytes !== undefined) tree.write(node, 0, bytes);
    }
    tree.syncAll();
  }
}

/** With these, Go collects garbage less often. */
const environment = ["GOGC=400", "GOMEMLIMIT=200MiB"];
const programs = new Map<string, Program>();

/** A thread loads each build once. @throws BuildError */
function programOf(hash: string): Program {
  optimizeLate();
  const program = programs.get(hash) ?? new Program(readFileSync(cachedPathOf(hash)), environment);
  programs.set(hash, program);
  return program;
}

const notableLine = /\b(?:warn|warning|wrn|error|err|fatal|ftl|panic|leader|snapshot)\b/i;
const placeWordsMax = 6;

/** The plain words of a line stand for its place in the code. Times, ids and addresses have other characters. */
export function logLineOf(written: string): LogLine {
  const text = stripVTControlCharacters(written);
  const words = text.match(/(?<![\w./-])[A-Za-z][a-z]{2,}(?![\w/-])/g) ?? [];
  const label = (): string => text.replace(/^(?:\[\d+\] )?[\d/:.TZ+ -]{15,}/, "").trim();
  return {
    text,
    place: words.length === 0 ? undefined : words.slice(0, placeWordsMax).join(" "),
    describe: () => ({ label: label(), isNotable: notableLine.test(text) }),
  };
}
