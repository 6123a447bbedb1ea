/*
 * Runs a key command of API v2 and prints its answer as the old client does.
 */
import { spawnSync } from "node:child_process";
import { setTimeout as sleep } from "node:timers/promises";
import { cleanPath } from "../../member/v2/key-request.ts";
import { readInput } from "../etcdctl/input.ts";
import { write } from "../etcdctl/print.ts";
import { isPlain, rawText } from "../raw-text.ts";
import { type V2Client, v2Error, v2Exit } from "./client.ts";
import type { KeyCommand } from "./key-verbs.ts";

export const outputs = ["simple", "extended", "json"] as const;
export type Output = (typeof outputs)[number];

interface Node {
  readonly key?: string;
  readonly dir?: boolean;
  readonly value?: string;
  readonly nodes?: readonly Node[];
  readonly createdIndex?: number;
  readonly modifiedIndex?: number;
  readonly expiration?: string;
  readonly ttl?: number;
}

interface Answer {
  readonly action: string;
  readonly node: Node;
  readonly prevNode?: Node;
}

const rewatchDelayMs = 100;

/** @returns the exit code */
export async function runKeyCommand(client: V2Client, command: KeyCommand, output: Output): Promise<number> {
  const { verb, method, form, flags } = command;
  if (command.lacksValue) form.set("value", await readValue());
  const path = `/v2/keys${cleanPath(command.key).split("/").map(encodeURIComponent).join("/")}`;
  if (form.has("wait")) return watch(client, { ...command, path }, output);
  const request = method === "PUT" || method === "POST" ? { path, body: form } : { path: `${path}?${form}` };
  const { body, index } = await client.call<Answer>({ method, ...request });
  if (body?.node === undefined) throw v2Error("the answer has no node; check --endpoints");
  const { node } = body;
  if (verb === "get" && node.dir === true) {
    process.stderr.write(`${node.key ?? ""}: is a directory\n`);
    return v2Exit.badArguments;
  }
  if (verb === "ls" && output === "simple") write(listText(node.dir === true ? node.nodes : [node], flags.p === true));
  else if (node.dir !== true || output !== "simple") write(answerText(body, index, output));
  return 0;
}

/** An empty input is refused: a failed command in a pipe must not empty the key. */
async function readValue(): Promise<string> {
  const value = rawText(await readInput());
  if (value === "") throw v2Error("value required", v2Exit.badArguments);
  if (!isPlain(value))
    throw v2Error("standard input is not UTF-8, which API v2 requires; use base64", v2Exit.badArguments);
  return value;
}

async function watch(
  client: V2Client,
  command: KeyCommand & { readonly path: string },
  output: Output,
): Promise<number> {
  const { path, form, flags, program } = command;
  for (;;) {
    const { body, index } = await client.call<Answer>({ method: "GET", path: `${path}?${form}`, waits: true });
    if (body === undefined) {
      if (!form.has("waitIndex")) form.set("waitIndex", String(index + 1));
      await sleep(rewatchDelayMs);
      continue;
    }
    form.set("waitIndex", String((body.node.modifiedIndex ?? index) + 1));
    if (body.node.dir === true) continue;
    if (program.length > 0) execute(program, body);
    else {
      write((flags.recursive === true ? `[${body.action}] ${body.node.key}\n` : "") + answerText(body, index, output));
      if (flags.forever !== true) return 0;
    }
  }
}

/** As in etcd, the watch continues whatever the exit code of the command is. */
function execute([program = "", ...args]: readonly string[], { action, node }: Answer): void {
  const env = {
    ...process.env,
    ETCD_WATCH_ACTION: action,
    ETCD_WATCH_MODIFIED_INDEX: String(node.modifiedIndex),
    ETCD_WATCH_KEY: node.key,
    ETCD_WATCH_VALUE: node.value ?? "",
  };
  const { error } = spawnSync(program, args, { env, stdio: ["ignore", "inherit", "inherit"] });
  if (error !== undefined) throw v2Error(`cannot run ${program}: ${error.message}`, v2Exit.badArguments);
}

const listText = (nodes: readonly Node[] | undefined, slashes: boolean): string =>
  (nodes ?? [])
    .map((node) => `${node.key}${slashes && node.dir ? "/" : ""}\n${listText(node.nodes, slashes)}`)
    .join("");

function answerText({ action, node, prevNode }: Answer, index: number, output: Output): string {
  if (output === "json") {
    return `${JSON.stringify({ action, node: goStruct(node), prevNode: prevNode === undefined ? null : goStruct(prevNode) })}\n`;
  }
  const { key, value, createdIndex, modifiedIndex, ttl = 0 } = goStruct(node);
  const previous = prevNode === undefined ? "" : `PrevNode.Value: ${prevNode.value ?? ""}\n`;
  if (output === "simple") return action === "delete" ? previous : `${value}\n`;
  const head = `Key: ${key}\nCreated-Index: ${createdIndex}\nModified-Index: ${modifiedIndex}\n`;
  return `${head}${previous}TTL: ${ttl}\nIndex: ${index}\n${action === "delete" ? "" : `\n${value}\n`}`;
}

/** The fields of the struct in etcd's client library, which differ from those of the answer. */
function goStruct({ key = "", dir, value = "", nodes, createdIndex = 0, modifiedIndex = 0, expiration, ttl }: Node) {
  const children: readonly object[] | null = nodes?.map((node): object => goStruct(node)) ?? null;
  return { key, dir, value, nodes: children, createdIndex, modifiedIndex, expiration, ttl };
}
