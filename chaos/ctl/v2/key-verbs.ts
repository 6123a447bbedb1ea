/*
 * The key commands of the etcdctl for API v2, and the HTTP request that each stands for. The client sends that request,
 * and the hints translate it.
 */
import { type Command, Option } from "commander";
import { wholeNumber } from "../../../reports/host/command.ts";

export interface KeyFlags {
  readonly ttl?: number;
  readonly swapWithValue?: string;
  readonly swapWithIndex?: number;
  readonly withValue?: string;
  readonly withIndex?: number;
  readonly afterIndex?: number;
  readonly inOrder?: boolean;
  readonly sort?: boolean;
  readonly quorum?: boolean;
  readonly recursive?: boolean;
  readonly dir?: boolean;
  readonly forever?: boolean;
  readonly p?: boolean;
}

export interface KeyCommand {
  readonly verb: string;
  readonly flags: KeyFlags;
  readonly method: string;
  readonly key: string;
  readonly form: URLSearchParams;
  /** The value must be read from standard input. */
  readonly lacksValue: boolean;
  /** The command that exec-watch runs. */
  readonly program: readonly string[];
}

const numeric = (flags: string, description: string): Option =>
  new Option(flags, description).argParser(wholeNumber({ min: 0, max: Number.MAX_SAFE_INTEGER }));
const ttl = numeric("--ttl <seconds>", "remove the node after this time");
const recursive = new Option("-r, --recursive", "include everything below a directory");
const afterIndex = numeric("--after-index <index>", "start with the first change after this index");
const forever = new Option("-f, --forever", "continue after the first change");
const inOrder = new Option("--in-order", "create a key with an ascending name in this directory");
const slashes = new Option("-p", "append a slash to directories");
const dir = new Option("--dir", "also remove an empty directory");
const reading = [new Option("--sort", "sort by name"), new Option("-q, --quorum", "read linearizably")];
const conditions = (prefix: string): readonly Option[] => [
  new Option(`--${prefix}-value <value>`, "only if the key has this value"),
  numeric(`--${prefix}-index <index>`, "only if the key was last changed at this index"),
];

const verbs: readonly (readonly [usage: string, request: string, description: string, ...options: Option[]])[] = [
  ["set <key> [value]", "PUT", "write a key", ttl, ...conditions("swap-with")],
  ["mk <key> [value]", "PUT prevExist=false", "create a key", ttl, inOrder],
  ["update <key> [value]", "PUT prevExist=true", "change an existing key", ttl],
  ["mkdir <key>", "PUT dir=true&prevExist=false", "create a directory", ttl],
  ["setdir <key>", "PUT dir=true", "create a directory, also in place of a key", ttl],
  ["updatedir <key>", "PUT dir=true&prevExist=true", "change the TTL of a directory", ttl],
  ["get <key>", "GET", "print the value of a key", ...reading],
  ["ls [key]", "GET", "list a directory", ...reading, recursive, slashes],
  ["rm <key>", "DELETE", "remove a key or a directory", dir, recursive, ...conditions("with")],
  ["rmdir <key>", "DELETE dir=true", "remove a key or an empty directory"],
  ["watch <key>", "GET wait=true", "wait for a change and print it", forever, afterIndex, recursive],
  ["exec-watch <key> <command...>", "GET wait=true", "run a command for each change", afterIndex, recursive],
];

export function addKeyVerbs(program: Command, run: (command: KeyCommand) => void | Promise<void>): void {
  for (const [usage, request, description, ...options] of verbs) {
    const command = program.command(usage).description(description);
    for (const option of options) command.addOption(option);
    command.action(() => {
      const flags = command.opts<KeyFlags>();
      const [key = "/", ...rest] = command.args;
      const [method = "", fixed] = flags.inOrder === true ? ["POST"] : request.split(" ");
      const takesValue = usage.endsWith("[value]");
      const form = new URLSearchParams(fixed);
      const fields = {
        ...{ ttl: flags.ttl, sorted: flags.sort, quorum: flags.quorum, recursive: flags.recursive, dir: flags.dir },
        value: takesValue && rest[0],
        prevValue: flags.swapWithValue ?? flags.withValue,
        prevIndex: flags.swapWithIndex ?? flags.withIndex,
        waitIndex: flags.afterIndex && flags.afterIndex + 1,
      };
      // As in etcd, 0 and the empty text mean that a flag is not set.
      for (const [name, value] of Object.entries(fields)) if (value) form.set(name, String(value));
      const lacksValue = takesValue && rest.length === 0;
      return run({ verb: command.name(), flags, method, key, form, lacksValue, program: takesValue ? [] : rest });
    });
  }
}
