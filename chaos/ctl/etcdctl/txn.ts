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
  deleteRequest,
  deleteTexts,
  delOptions,
  getOptions,
  type KeyTexts,
  putOptions,
  putRequest,
  putTexts,
  rangeRequest,
  rangeTexts,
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
        print(session, answer, txnTexts(answer.message, session.flags.hex));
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
      const { operands, flags } = parsed<Parameters<typeof rangeRequest>[2]>(line, getOptions, words);
      return { request: { case: "requestRange", value: rangeRequest(operands[0] ?? "", operands[1], flags) } };
    }
    case "put": {
      const { operands, flags } = parsed<Parameters<typeof putRequest>[2]>(line, putOptions, words);
      if (operands.length < 2 && flags.ignoreValue !== true) {
        throw invalid(`invalid txn request: ${line}; put needs a value, "" for an empty one`);
      }
      const value = bytesOf(operands[1] ?? "");
      return { request: { case: "requestPut", value: putRequest(operands[0] ?? "", value, flags) } };
    }
    case "del": {
      const { operands, flags } = parsed<Parameters<typeof deleteRequest>[2]>(line, delOptions, words);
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
  if (operands.length < 1 || operands.length > 2) throw invalid(`invalid txn request: ${line}`);
  return { operands, flags: command.opts() as Flags };
}

// ---- what is printed -------------------------------------------------------------------------------------------

function txnTexts({ header, succeeded, responses }: TxnResponse, hex: boolean | undefined): KeyTexts {
  const inner = responses.map((response) => textsOf(response, hex));
  const outcome = Buffer.from(succeeded ? "SUCCESS\n" : "FAILURE\n");
  return {
    simple: () => Buffer.concat([outcome, ...inner.flatMap((each) => [Buffer.from("\n"), each.simple()])]),
    fields: () =>
      headerFields(header) + fieldLine("Succeeded", succeeded) + inner.map((each) => each.fields()).join(""),
  };
}

function textsOf({ response }: ResponseOp, hex: boolean | undefined): KeyTexts {
  switch (response.case) {
    case "responseRange":
      return rangeTexts(response.value, hex);
    case "responsePut":
      return putTexts(response.value, hex);
    case "responseDeleteRange":
      return deleteTexts(response.value, hex);
    case "responseTxn":
      return txnTexts(response.value, hex);
    case undefined:
      return { simple: () => Buffer.alloc(0), fields: () => "" };
    default:
      return unreachable(response);
  }
}
