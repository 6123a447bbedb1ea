/*
 * The commands get, put, del and compaction.
 */

import { create, fromBinary, type MessageInitShape, toBinary } from "@bufbuild/protobuf";
import { Option } from "commander";
import {
  type DeleteRangeRequestSchema,
  type DeleteRangeResponse,
  KV,
  type PutRequestSchema,
  type PutResponse,
  type RangeRequestSchema,
  type RangeResponse,
  RangeRequest_SortOrder as SortOrder,
  RangeRequest_SortTarget as SortTarget,
} from "../../../core/wire/gen/etcdserverpb/rpc_pb.ts";
import { badArguments, CtlError, ctlExit } from "../failure.ts";
import { type DecodeFlags, decodeOption, loadDecoder } from "../kubernetes/option.ts";
import { bytesOf } from "../raw-text.ts";
import type { CtlCommand } from "./command.ts";
import { readInput } from "./input.ts";
import { countFrom, leaseIdFrom, type RangeFlags, rangeOf } from "./operands.ts";
import { bytesLine, fieldLine, goJson, goQuote, headerFields, keyValueFields, keyValueLines, print } from "./print.ts";
import type { Answered, Session } from "./session.ts";

const sortTargets: { readonly [name: string]: SortTarget } = {
  KEY: SortTarget.KEY,
  VERSION: SortTarget.VERSION,
  CREATE: SortTarget.CREATE,
  MODIFY: SortTarget.MOD,
  VALUE: SortTarget.VALUE,
};
const sortOrders: { readonly [name: string]: SortOrder } = { ASCEND: SortOrder.ASCEND, DESCEND: SortOrder.DESCEND };

export interface GetFlags extends RangeFlags {
  readonly consistency: string;
  readonly order: string;
  readonly sortBy: string;
  readonly limit: string;
  readonly rev: string;
  readonly keysOnly?: boolean;
  readonly countOnly?: boolean;
  readonly printValueOnly?: boolean;
  readonly minCreateRev: string;
  readonly maxCreateRev: string;
  readonly minModRev: string;
  readonly maxModRev: string;
}
export interface PutFlags {
  readonly lease: string;
  readonly prevKv?: boolean;
  readonly ignoreValue?: boolean;
  readonly ignoreLease?: boolean;
}
export interface DelFlags extends RangeFlags {
  readonly prevKv?: boolean;
  readonly range?: boolean;
}

/** The options of get, put and del, on the command line and in a line of a transaction. */
export const getOptions: readonly Option[] = [
  new Option("--consistency <mode>", "l (linearizable) or s (serializable)").default("l"),
  new Option("--order <order>", "sort order: ASCEND or DESCEND").default(""),
  new Option("--sort-by <target>", "sort by CREATE, KEY, MODIFY, VALUE or VERSION").default(""),
  new Option("--limit <n>", "maximum number of keys; 0: no limit").default("0"),
  new Option("--prefix", "all keys with this prefix"),
  new Option("--from-key", "all keys greater than or equal to this one"),
  new Option("--rev <revision>", "read at this revision; 0: the current one").default("0"),
  new Option("--keys-only", "print only the keys"),
  new Option("--count-only", "print only the number of keys; requires -w fields or json"),
  new Option("--print-value-only", "print only the values"),
  new Option("--min-create-rev <revision>", "only keys created at this revision or later").default("0"),
  new Option("--max-create-rev <revision>", "only keys created at this revision or earlier").default("0"),
  new Option("--min-mod-rev <revision>", "only keys modified at this revision or later").default("0"),
  new Option("--max-mod-rev <revision>", "only keys modified at this revision or earlier").default("0"),
];
export const putOptions: readonly Option[] = [
  new Option("--lease <id>", "attach the key to this lease (hexadecimal id)").default("0"),
  new Option("--prev-kv", "print the previous value"),
  new Option("--ignore-value", "keep the current value"),
  new Option("--ignore-lease", "keep the current lease"),
];
export const delOptions: readonly Option[] = [
  new Option("--prefix", "all keys with this prefix"),
  new Option("--from-key", "all keys greater than or equal to this one"),
  new Option("--prev-kv", "print the previous value"),
  new Option("--range", "treat the two keys as a range"),
];

export function addKeyVerbs(program: CtlCommand): void {
  const get = program
    .command("get")
    .description("print a key or a range of keys")
    .argument("<key>")
    .argument("[range-end]");
  for (const option of getOptions) get.addOption(option);
  get.option("--stream", "receive the keys in several messages; requires etcd 3.7");
  get.addOption(decodeOption());
  get.withSession(
    async (
      session,
      key: string,
      rangeEnd: string | undefined,
      flags: GetFlags & DecodeFlags & { readonly stream?: boolean },
    ) => {
      const { writeOut, hex } = session.flags;
      if (flags.countOnly === true && writeOut === "simple")
        throw badArguments("--count-only is only for `--write-out=fields`");
      if (flags.printValueOnly === true && flags.keysOnly === true)
        throw badArguments("only one of --keys-only and --print-value-only may be set");
      const decoder = await loadDecoder(flags, writeOut);
      const request = rangeRequest(key, rangeEnd, flags);
      const answer = await (flags.stream === true
        ? streamedRange(session, request)
        : session.call(KV.method.range, request));
      const { message } = answer;
      const shown = decoder && writeOut === "simple" ? { ...message, kvs: message.kvs.map(decoder.withYaml) } : message;
      print(session, answer, {
        ...rangeTexts(shown, hex, flags.printValueOnly),
        json: () => goJson(answer.schema, message, decoder?.jsonFields),
      });
    },
  );

  const put = program
    .command("put")
    .description("write a key")
    .argument("<key>")
    .argument("[value]", "read from standard input if absent");
  for (const option of putOptions) put.addOption(option);
  put.withSession(async (session, key: string, value: string | undefined, flags: PutFlags) => {
    if (flags.ignoreValue === true && value !== undefined)
      throw badArguments("put command needs only 1 argument when 'ignore-value' is set");
    const bytes =
      flags.ignoreValue === true ? Buffer.alloc(0) : value === undefined ? await readValue() : bytesOf(value);
    const answer = await session.call(KV.method.put, putRequest(key, bytes, flags));
    print(session, answer, putTexts(answer.message, session.flags.hex));
  });

  const del = program
    .command("del")
    .description("delete a key or a range of keys")
    .argument("<key>")
    .argument("[range-end]");
  for (const option of delOptions) del.addOption(option);
  del.withSession(async (session, key: string, rangeEnd: string | undefined, flags: DelFlags) => {
    const request = deleteRequest(key, rangeEnd, flags);
    await warnOfRange(key, rangeEnd, flags);
    const answer = await session.call(KV.method.deleteRange, request);
    print(session, answer, deleteTexts(answer.message, session.flags.hex));
  });

  program
    .command("compaction")
    .alias("compact")
    .description("discard the history before a revision")
    .argument("<revision>")
    .option("--physical", "wait until the history is deleted from the backend")
    .withSession(async (session, revision: string, { physical }: { readonly physical?: boolean }) => {
      const number = countFrom("revision", revision);
      await session.call(KV.method.compact, { revision: number, physical: physical === true });
      process.stdout.write(`compacted revision ${number}\n`);
    });
}

/** Standard input as a value. An empty input is refused: a failed command in a pipe must not empty the key. */
async function readValue(): Promise<Buffer> {
  const bytes = await readInput();
  if (bytes.length > 0) return bytes;
  throw badArguments(
    'put command needs 1 argument and input from stdin or 2 arguments; for an empty value give "" as the second one',
  );
}

const rangeWarningMs = 2_000;

/**
 * Gives the user time to stop the deletion of a range. Two keys may be one key with a space that lacks quotes.
 */
export async function warnOfRange(key: string, rangeEnd: string | undefined, flags: DelFlags): Promise<void> {
  if (rangeEnd === undefined || flags.range === true) return;
  process.stderr.write(
    `Warning: Keys between ${goQuote(bytesOf(key))} and ${goQuote(bytesOf(rangeEnd))} will be deleted. Please interrupt the command within next 2 seconds to cancel. You can provide \`--range\` flag to avoid the delay.\n`,
  );
  await new Promise((resolve) => setTimeout(resolve, rangeWarningMs));
}

/** Merges the messages of a RangeStream into the answer that Range would give. */
async function streamedRange(
  session: Session,
  request: MessageInitShape<typeof RangeRequestSchema>,
): Promise<Answered<typeof KV.method.range.output>> {
  const { range, rangeStream } = KV.method;
  // Protobuf decodes concatenated messages as their merge.
  const merged = fromBinary(rangeStream.output, Buffer.concat(await session.wholeStream(rangeStream, request)));
  const message = create(range.output, merged.rangeResponse);
  return {
    schema: range.output,
    message,
    get bytes() {
      return toBinary(range.output, message);
    },
  };
}

// ---- requests --------------------------------------------------------------------------------------------------

export function rangeRequest(
  key: string,
  rangeEnd: string | undefined,
  flags: GetFlags,
): MessageInitShape<typeof RangeRequestSchema> {
  if (!["l", "s"].includes(flags.consistency))
    throw new CtlError(`unknown consistency flag "${flags.consistency}"`, ctlExit.badFeature);
  return {
    ...rangeOf(key, rangeEnd, flags),
    limit: countFrom("limit", flags.limit),
    revision: countFrom("revision", flags.rev),
    sortOrder: oneOf("sort order", sortOrders, flags.order) ?? SortOrder.NONE,
    sortTarget: oneOf("sort target", sortTargets, flags.sortBy) ?? SortTarget.KEY,
    serializable: flags.consistency === "s",
    keysOnly: flags.keysOnly === true,
    countOnly: flags.countOnly === true,
    minCreateRevision: countFrom("revision", flags.minCreateRev),
    maxCreateRevision: countFrom("revision", flags.maxCreateRev),
    minModRevision: countFrom("revision", flags.minModRev),
    maxModRevision: countFrom("revision", flags.maxModRev),
  };
}

function oneOf<Value>(what: string, known: { readonly [name: string]: Value }, name: string): Value | undefined {
  if (name === "") return undefined;
  const value = known[name.toUpperCase()];
  if (value === undefined)
    throw new CtlError(`bad ${what} ${name}; use ${Object.keys(known).join(", ")}`, ctlExit.badFeature);
  return value;
}

export const putRequest = (key: string, value: Buffer, flags: PutFlags): MessageInitShape<typeof PutRequestSchema> => ({
  key: bytesOf(key),
  value,
  lease: leaseIdFrom(flags.lease),
  prevKv: flags.prevKv === true,
  ignoreValue: flags.ignoreValue === true,
  ignoreLease: flags.ignoreLease === true,
});

export const deleteRequest = (
  key: string,
  rangeEnd: string | undefined,
  flags: DelFlags,
): MessageInitShape<typeof DeleteRangeRequestSchema> => ({
  ...rangeOf(key, rangeEnd, flags),
  prevKv: flags.prevKv === true,
});

// ---- answers ---------------------------------------------------------------------------------------------------

/** The texts of an answer, alone or inside a transaction. */
export interface KeyTexts {
  readonly simple: () => Buffer;
  readonly fields: () => string;
}

export const rangeTexts = (
  { header, kvs, more, count }: RangeResponse,
  hex?: boolean,
  valueOnly = false,
): KeyTexts => ({
  simple: () => Buffer.concat(kvs.map((each) => (valueOnly ? bytesLine(each.value, hex) : keyValueLines(each, hex)))),
  fields: () =>
    headerFields(header) +
    kvs.map((each) => keyValueFields(each)).join("") +
    fieldLine("More", more) +
    fieldLine("Count", count),
});

export const putTexts = ({ header, prevKv }: PutResponse, hex?: boolean): KeyTexts => ({
  simple: () => Buffer.concat([Buffer.from("OK\n"), ...(prevKv === undefined ? [] : [keyValueLines(prevKv, hex)])]),
  fields: () => headerFields(header) + (prevKv === undefined ? "" : keyValueFields(prevKv, "Prev")),
});

export const deleteTexts = ({ header, deleted, prevKvs }: DeleteRangeResponse, hex?: boolean): KeyTexts => ({
  simple: () => Buffer.concat([Buffer.from(`${deleted}\n`), ...prevKvs.map((each) => keyValueLines(each, hex))]),
  fields: () =>
    headerFields(header) + fieldLine("Deleted", deleted) + prevKvs.map((each) => keyValueFields(each, "Prev")).join(""),
});
