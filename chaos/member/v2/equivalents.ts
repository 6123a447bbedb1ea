/*
 * Translates a request of API v2 into a line for the shell that does the same with today's etcdctl.
 */

import { unreachable } from "../../../core/index.ts";
import { shellWord } from "../../../core/text.ts";
import type { KeyRequest } from "./key-request.ts";

/** Joins words to one line that a shell splits into the same words. */
export const shellLine = (words: readonly string[]): string => words.map(printableWord).join(" ");

/** Escapes control characters as bash does, so that the command stays on one line. */
function printableWord(word: string): string {
  if (!/\p{Cc}/u.test(word)) return shellWord(word);
  const escaped = (char: string): string => Buffer.from(char).toString("hex").replace(/../g, "\\x$&");
  return `$'${word.replace(/[\p{Cc}'\\]/gu, escaped)}'`;
}

/** @param etcdctl the start of each command: the program and its global flags */
export function keyEquivalent(request: KeyRequest, etcdctl = "etcdctl"): string {
  const { action, path, value, ttlSeconds, waitIndex } = request;
  const isTree = request.dir || request.recursive || path === "";
  const range = shellLine(isTree ? ["--prefix", `${path}/`] : [path]);
  const lease = ttlSeconds === undefined ? "" : ` --lease=$(${etcdctl} lease grant ${ttlSeconds} | cut -d' ' -f2)`;
  const txn = (operation: string): string =>
    `printf '%s\\n' ${shellLine(conditionsOf(request))} '' ${operation} '' '' | ${etcdctl} txn`;
  switch (action) {
    case "get":
      return `${etcdctl} get ${range}`;
    case "watch":
      return `${etcdctl} watch ${range}${waitIndex === undefined ? "" : ` --rev ${waitIndex}`}`;
    case "delete":
    case "expire":
      // Such a request deletes only an empty directory, so its equivalent must not delete a prefix.
      return `${etcdctl} del ${request.recursive && path !== "" ? `${shellWord(path)} && ${etcdctl} del ${range}` : shellWord(path || "/")}`;
    case "compareAndDelete":
      return txn(shellWord(`del ${JSON.stringify(path)}`));
    case "set":
    case "create":
    case "update":
    case "compareAndSwap": {
      const put = `${etcdctl} put${lease}${value.startsWith("-") ? " --" : ""}`;
      if (request.dir) return `${put} ${shellWord(`${path}/KEY`)} VALUE # keys need no directory`;
      if (request.inOrder) return `${put} ${shellWord(`${path}/`)}$(date +%s%N) ${shellWord(value)}`;
      if (action === "set") return `${put} ${shellLine([path, request.refresh ? "--ignore-value" : value])}`;
      const key = JSON.stringify(path);
      const operands = request.refresh
        ? `--ignore-value ${key}`
        : `${value.startsWith("-") ? "-- " : ""}${key} ${JSON.stringify(value)}`;
      return txn(lease === "" ? shellWord(`put ${operands}`) : `"put${lease} "${shellWord(operands)}`);
    }
    default:
      return unreachable(action);
  }
}

/** The comparisons in the syntax of `etcdctl txn`. */
function conditionsOf({ action, path, prevValue, prevIndex }: KeyRequest): readonly string[] {
  const key = JSON.stringify(path);
  if (action === "create" || action === "update") return [`create(${key}) ${action === "create" ? "=" : ">"} "0"`];
  return [
    ...(prevValue === undefined ? [] : [`value(${key}) = ${JSON.stringify(prevValue)}`]),
    ...(prevIndex === undefined ? [] : [`mod(${key}) = "${prevIndex}"`]),
  ];
}
