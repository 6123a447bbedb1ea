/*
 * The command txn. It reads three parts, each ended by an empty line: comparisons, operations if all of them hold, and
 * operations if not.
 */

import type { MessageInitShape } from "@bufbuild/protobuf";
import { Command, type Option } from "commander";
import { unreachable } from "../../../core/index.ts";
import { messageOf } from "../../../core/text.ts";
import {
  type CompareSchema,
  KV,
  type RequestOpSchema,
  type ResponseOp,
  Compare_CompareResult as Result,
  Compare_CompareTarget as Target,
  type TxnResponse,
} from "../../../core/wire/gen/etcdserverpb/rpc_pb.ts";
import { CtlError, ctlExit } from "../failure.ts";
import { bytesOf } from "../raw-text.ts";
import type { CtlCommand } from "./command.ts";
import { InputLines } from "./input.ts";
import {
  deleteFields,
  deleteLines,
  deleteRequest,
  delOptions,
  getOptions,
  putFields,
  putLines,
  putOptions,
  putRequest,
  rangeFields,
  rangeLines,
  rangeRequest,
  warnOfRange,
} from "./keys.ts";
import { leaseIdFrom, unescaped, wordsOf } from "./operands.ts";
import { fieldLine, headerFields, print } from "./print.ts";

type CompareInit = MessageInitShape<typeof CompareSchema>;
type OperationInit = MessageInitShape<typeof RequestOpSchema>;
const invalid = (text: string): CtlError => new CtlError(text, ctlExit.invalidInput);

export function addTxnVerb(program: CtlCommand): void {
  program
    .command("txn")
    .description("run a transaction: comparisons, then operations")
    .option("-i, --interactive", "print a prompt before each part")
    .withSession(async (session, { interactive }: { readonly interactive?: boolean }) => {
      const prompt = (text: string): void => void (interactive === true && process.stdout.write(`${text}\n`));
      const lines = new InputLines();
      try {
        prompt("compares:");
        const compare = await partOf(lines, compareOf);
        prompt("success requests (get, put, del):");
        const success = await partOf(lines, operationOf);
        prompt("failure requests (get, put, del):");
        const failure = await partOf(lines, operationOf);
        const answer = await session.call(KV.method.txn, { compare, success, failure });
        print(session, answer, {
          simple: () => simple(answer.message, session.flags.hex),
          fields: () => fields(answer.message),
        });
      } finally {
        await lines.close();
      }
    });
}

/** Reads lines up to an empty one, and parses each as soon as it is complete. */
async function partOf<Parsed>(lines: InputLines, parse: (line: string) => Parsed | Promise<Parsed>): Promise<Parsed[]> {
  const parsed: Parsed[] = [];
  for (;;) {
    const line = (await lines.next())?.trim();
    if (line === undefined) throw invalid("EOF");
    if (line === "") return parsed;
    parsed.push(await parse(line));
  }
}

// ---- what is typed ---------------------------------------------------------------------------------------------

const results: { readonly [sign: string]: Result } = {
  "=": Result.EQUAL,
  "!=": Result.NOT_EQUAL,
  ">": Result.GREATER,
  "<": Result.LESS,
};

/** Parses a comparison, for example `version("key") = "1"`. */
function compareOf(line: string): CompareInit {
  const match = /^(\w+)\(\s*"([^"\\]*(?:\\.[^"\\]*)*)"\)\s*(\S+)\s+"([^"\\]*(?:\\.[^"\\]*)*)"$/.exec(line);
  if (match === null) throw invalid(`malformed comparison: ${line}`);
  const [, target = "", key = "", sign = "", operand = ""] = match;
  const result = results[sign];
  if (result === undefined) throw invalid(`malformed comparison: ${line}; unknown operator "${sign}"`);
  const common = { key: bytesOf(unescaped(key)), result };
  const number = (): bigint => {
    if (!/^-?\d{1,19}$/.test(operand)) throw invalid(`invalid txn compare request: ${line}`);
    return BigInt(operand);
  };
  switch (target) {
    case "ver":
    case "version":
      return { ...common, target: Target.VERSION, targetUnion: { case: "version", value: number() } };
    case "c":
    case "create":
      return { ...common, target: Target.CREATE, targetUnion: { case: "createRevision", value: number() } };
    case "m":
    case "mod":
      return { ...common, target: Target.MOD, targetUnion: { case: "modRevision", value: number() } };
    case "val":
    case "value": {
      const value = bytesOf(unescaped(operand));
      return { ...common, target: Target.VALUE, targetUnion: { case: "value", value } };
    }
    case "lease":
      return { ...common, target: Target.LEASE, targetUnion: { case: "lease", value: leaseIdFrom(operand) } };
    default:
      throw invalid(`malformed comparison: ${line}; unknown target "${target}"`);
  }
}

/** Parses `put k v`, `get k` or `del k`, each with its flags. */
async function operationOf(line: string): Promise<OperationInit> {
  const [verb = "", ...words] = wordsOf(line);
  switch (verb) {
    case "get": {
      const { operands, flags } = parsed<Parameters<typeof rangeRequest>[2]>(line, getOptions, words, [1, 2]);
      return { request: { case: "requestRange", value: rangeRequest(operands[0] ?? "", operands[1], flags) } };
    }
    case "put": {
      const { operands, flags } = parsed<Parameters<typeof putRequest>[2]>(line, putOptions, words, [1, 2]);
      if (operands.length < 2 && flags.ignoreValue !== true) {
        throw invalid(`invalid txn request: ${line}; put needs a value, "" for an empty one`);
      }
      const value = bytesOf(operands[1] ?? "");
      return { request: { case: "requestPut", value: putRequest(operands[0] ?? "", value, flags) } };
    }
    case "del": {
      const { operands, flags } = parsed<Parameters<typeof deleteRequest>[2]>(line, delOptions, words, [1, 2]);
      await warnOfRange(operands[0] ?? "", operands[1], flags);
      return { request: { case: "requestDeleteRange", value: deleteRequest(operands[0] ?? "", operands[1], flags) } };
    }
    default:
      throw invalid(`invalid txn request: ${line}; use get, put or del`);
  }
}

function parsed<Flags>(
  line: string,
  options: readonly Option[],
  words: readonly string[],
  [fewest, most]: readonly [number, number],
): { readonly operands: readonly string[]; readonly flags: Flags } {
  const command = new Command("operation")
    .exitOverride()
    .configureOutput({ writeErr: () => {} })
    .argument("[operands...]");
  for (const option of options) command.addOption(option);
  try {
    command.parse([...words], { from: "user" });
  } catch (error) {
    throw invalid(`invalid txn request: ${line}; ${messageOf(error)}`);
  }
  const operands = command.args;
  if (operands.length < fewest || operands.length > most) throw invalid(`invalid txn request: ${line}`);
  return { operands, flags: command.opts() as Flags };
}

// ---- what is printed -------------------------------------------------------------------------------------------

function simple({ succeeded, responses }: TxnResponse, hex: boolean | undefined): Buffer {
  return Buffer.concat([
    Buffer.from(succeeded ? "SUCCESS\n" : "FAILURE\n"),
    ...responses.flatMap((response) => [Buffer.from("\n"), simpleOf(response, hex)]),
  ]);
}

function simpleOf({ response }: ResponseOp, hex: boolean | undefined): Buffer {
  switch (response.case) {
    case "responseRange":
      return rangeLines(response.value, {}, hex);
    case "responsePut":
      return putLines(response.value, { hex: hex === true });
    case "responseDeleteRange":
      return deleteLines(response.value, { hex: hex === true });
    case "responseTxn":
      return simple(response.value, hex);
    case undefined:
      return Buffer.alloc(0);
    default:
      return unreachable(response);
  }
}

function fields({ header, succeeded, responses }: TxnResponse): string {
  return headerFields(header) + fieldLine("Succeeded", succeeded) + responses.map(fieldsOf).join("");
}

function fieldsOf({ response }: ResponseOp): string {
  switch (response.case) {
    case "responseRange":
      return rangeFields(response.value);
    case "responsePut":
      return putFields(response.value);
    case "responseDeleteRange":
      return deleteFields(response.value);
    case "responseTxn":
      return fields(response.value);
    case undefined:
      return "";
    default:
      return unreachable(response);
  }
}
