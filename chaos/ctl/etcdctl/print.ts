/*
 * The output formats of etcdctl: Go's JSON of a message, "fields" lines, tables, and raw keys and values.
 */

import type { DescField, DescMessage, Message, MessageShape } from "@bufbuild/protobuf";
import { type ReflectMessage, reflect } from "@bufbuild/protobuf/reflect";
import { unreachable } from "../../../core/index.ts";
import type { ResponseHeader } from "../../../core/wire/gen/etcdserverpb/rpc_pb.ts";
import type { KeyValue } from "../../../core/wire/gen/mvccpb/kv_pb.ts";
import { CtlError, ctlExit } from "../failure.ts";
import { bytesOf, characterBytes, shortEscapes } from "../raw-text.ts";
import type { Answered, Format, Session } from "./session.ts";

/** Prints the text for the requested format. @throws CtlError if there is none */
export function printAs(format: Format, texts: { readonly [Name in Format]?: () => string | Buffer }): void {
  const text = texts[format];
  if (text === undefined) throw new CtlError(`${format} not supported as output format`, ctlExit.badFeature);
  write(text());
}

/** The text of one answer in each format. */
interface AnswerFormats {
  readonly simple: () => string | Buffer;
  /** Absent: only the header. */
  readonly fields?: () => string;
  /** Absent: the message, as Go encodes it. */
  readonly json?: () => string;
  readonly table?: () => string;
}

/** Prints one answer in the format of the session. */
export function print<Output extends DescMessage>(
  { flags }: Session,
  answer: Answered<Output> & { readonly message: { readonly header?: ResponseHeader | undefined } },
  { json = () => goJson(answer.schema, answer.message), ...texts }: AnswerFormats,
): void {
  printAs(flags.writeOut, {
    fields: () => headerFields(answer.message.header),
    json: () => `${json()}\n`,
    protobuf: () => Buffer.from(answer.bytes),
    ...texts,
  });
}

export function write(text: string | Buffer): void {
  if (text.length > 0) process.stdout.write(typeof text === "string" ? bytesOf(text) : text);
}

// ---- JSON ------------------------------------------------------------------------------------------------------

/**
 * Encodes a message as Go's encoding/json encodes its struct: field names of the .proto file, integers as plain numbers
 * of any size, bytes in base64, enums as numbers. Zero values are omitted, and a oneof becomes an object with its name.
 */
export function goJson<Desc extends DescMessage>(schema: Desc, message: MessageShape<Desc>, more?: MoreFields): string {
  return jsonOf(reflect(schema, message), more);
}

/** Returns further fields of a message, each as `"name":value`. */
type MoreFields = (message: Message) => readonly string[];

function jsonOf(message: ReflectMessage, more?: MoreFields): string {
  const parts: string[] = [];
  for (const field of message.fields) {
    if (!message.isSet(field)) continue;
    const value = jsonOfField(message, field, more);
    if (field.oneof === undefined) parts.push(`"${field.name}":${value}`);
    else parts.push(`"${goName(field.oneof.name)}":{"${field.name}":${value}}`);
  }
  if (more !== undefined) parts.push(...more(message.message));
  return `{${parts.join(",")}}`;
}

function jsonOfField(message: ReflectMessage, field: DescField, more?: MoreFields): string {
  switch (field.fieldKind) {
    case "message":
      return jsonOf(message.get(field), more);
    case "list": {
      const list = message.get(field);
      const items: string[] = [];
      for (const item of list)
        items.push(field.listKind === "message" ? jsonOf(item as ReflectMessage, more) : jsonOfValue(item));
      return `[${items.join(",")}]`;
    }
    case "map":
      throw new TypeError(`no message of etcd's API has a map: ${field.name}`);
    case "scalar":
    case "enum":
      return jsonOfValue(message.get(field));
    default:
      return unreachable(field);
  }
}

/** Encodes one scalar, also for fields of structs that are not messages. */
export function jsonOfValue(value: unknown): string {
  if (typeof value === "string") return goString(value);
  if (value instanceof Uint8Array) return `"${Buffer.from(value).toString("base64")}"`;
  return String(value);
}

/** Go escapes the characters that have a meaning in HTML. */
const goString = (text: string): string =>
  JSON.stringify(text).replace(/[<>&]/g, (char) => `\\u${char.charCodeAt(0).toString(16).padStart(4, "0")}`);

const goName = (name: string): string =>
  name
    .split("_")
    .map((word) => word.charAt(0).toUpperCase() + word.slice(1))
    .join("");

/** The fields of the header without an object of its own, as the lease commands print them. */
export const flatHeaderJson = (header: ResponseHeader | undefined): string =>
  `"cluster_id":${header?.clusterId ?? 0n},"member_id":${header?.memberId ?? 0n},"revision":${header?.revision ?? 0n},"raft_term":${header?.raftTerm ?? 0n}`;

// ---- fields ----------------------------------------------------------------------------------------------------

export const fieldLine = (name: string, value: string | number | bigint | boolean): string => `"${name}" : ${value}\n`;

export const headerFields = (header: ResponseHeader | undefined): string =>
  fieldLine("ClusterID", header?.clusterId ?? 0n) +
  fieldLine("MemberID", header?.memberId ?? 0n) +
  ((header?.revision ?? 0n) === 0n ? "" : fieldLine("Revision", header?.revision ?? 0n)) +
  fieldLine("RaftTerm", header?.raftTerm ?? 0n);

export const keyValueFields = (keyValue: KeyValue, prefix = ""): string =>
  fieldLine(`${prefix}Key`, goQuote(keyValue.key)) +
  fieldLine(`${prefix}CreateRevision`, keyValue.createRevision) +
  fieldLine(`${prefix}ModRevision`, keyValue.modRevision) +
  fieldLine(`${prefix}Version`, keyValue.version) +
  fieldLine(`${prefix}Value`, goQuote(keyValue.value)) +
  fieldLine(`${prefix}Lease`, keyValue.lease);

/** Formats bytes like Go's %q: printable text unchanged, all other bytes escaped. */
export function goQuote(bytes: Uint8Array): string {
  let quoted = '"';
  const buffer = Buffer.from(bytes);
  for (let at = 0; at < buffer.length;) {
    const length = characterBytes(buffer, at);
    const text = buffer.toString(length === 0 ? "latin1" : "utf8", at, at + Math.max(length, 1));
    const isShown = length > 0 && /^[\p{L}\p{M}\p{N}\p{P}\p{S} ]$/u.test(text);
    if (shortEscapes[text] !== undefined) quoted += shortEscapes[text];
    else if (isShown) quoted += text;
    else if (length > 1) quoted += `\\u${(text.codePointAt(0) ?? 0).toString(16).padStart(4, "0")}`;
    else quoted += `\\x${(buffer[at] ?? 0).toString(16).padStart(2, "0")}`;
    at += Math.max(length, 1);
  }
  return `${quoted}"`;
}

// ---- simple ----------------------------------------------------------------------------------------------------

/** The bytes and a line break; with `--hex`, each byte as \xNN. */
export const bytesLine = (bytes: Uint8Array, hex: boolean | undefined): Buffer =>
  Buffer.concat([hex === true ? Buffer.from(hexText(bytes)) : bytes, lineBreak]);

const hexText = (bytes: Uint8Array): string =>
  Array.from(bytes, (byte) => `\\x${byte.toString(16).padStart(2, "0")}`).join("");

const lineBreak = Buffer.from("\n");

export const keyValueLines = (keyValue: KeyValue, hex: boolean | undefined): Buffer =>
  Buffer.concat([bytesLine(keyValue.key, hex), bytesLine(keyValue.value, hex)]);

/** Ids as etcd prints them: unsigned, without leading zeros. */
export const idText = (id: bigint): string => BigInt.asUintN(64, id).toString(16);
/** Lease ids have 16 digits. */
export const leaseText = (id: bigint): string => idText(id).padStart(16, "0");
/** Ids that etcdctl pads with spaces. */
export const paddedId = (id: bigint): string => idText(id).padStart(16, " ");

const boxBorders = { line: "─", bar: "│", top: "┌┬┐", middle: "├┼┤", bottom: "└┴┘" };
const asciiBorders = { line: "-", bar: "|", top: "+++", middle: "+++", bottom: "+++" };

/**
 * Formats a table with centred titles and right-aligned cells. A terminal gets the borders of etcd 3.7. A pipe gets those of
 * 3.6, because scripts split the rows at "|".
 */
export function tableText(
  titles: readonly string[],
  rows: readonly (readonly string[])[],
  isTerminal = process.stdout.isTTY,
): string {
  const { line, bar, top, middle, bottom } = isTerminal ? boxBorders : asciiBorders;
  const widths = titles.map((title, column) => Math.max(title.length, ...rows.map((row) => row[column]?.length ?? 0)));
  const rule = ([left, between, right]: string): string =>
    `${left}${widths.map((width) => line.repeat(width + 2)).join(between)}${right}\n`;
  const centred = (text: string, width: number): string =>
    " ".repeat(Math.floor((width - text.length) / 2)) + text + " ".repeat(Math.ceil((width - text.length) / 2));
  const head = `${bar}${titles.map((title, column) => ` ${centred(title, widths[column] ?? 0)} `).join(bar)}${bar}\n`;
  const body = rows.map(
    (row) => `${bar}${row.map((cell, column) => ` ${cell.padStart(widths[column] ?? 0)} `).join(bar)}${bar}\n`,
  );
  return `${rule(top)}${head}${rule(middle)}${body.join("")}${rule(bottom)}`;
}
