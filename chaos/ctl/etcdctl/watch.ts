/*
 * The command watch: one watch from the command line, or several from standard input. Each event can run a command.
 */

import { spawn } from "node:child_process";
import { create, fromBinary, type MessageInitShape, toBinary } from "@bufbuild/protobuf";
import type { ClientDuplexStream, ServiceError } from "@grpc/grpc-js";
import { Command, type Option, Option as OptionOf } from "commander";
import { messageOf } from "../../../core/text.ts";
import {
  ResponseHeaderSchema,
  Watch,
  WatchRequestSchema,
  type WatchResponse,
  WatchResponseSchema,
} from "../../../core/wire/gen/etcdserverpb/rpc_pb.ts";
import { type Event, EventSchema, Event_EventType as EventType } from "../../../core/wire/gen/mvccpb/kv_pb.ts";
import { badArguments, CtlError, ctlExit } from "../failure.ts";
import { type DecodeFlags, type Decoder, decodeOption, loadDecoder } from "../kubernetes/option.ts";
import { plain } from "../raw-text.ts";
import type { CtlCommand } from "./command.ts";
import { InputLines } from "./input.ts";
import { countFrom, type RangeFlags, rangeOf, wordsOf } from "./operands.ts";
import {
  fieldLine,
  goJson,
  goQuote,
  headerFields,
  jsonOfValue,
  keyValueFields,
  keyValueLines,
  printAs,
} from "./print.ts";
import { type Session, streamErrorText } from "./session.ts";

interface WatchFlags extends Pick<RangeFlags, "prefix">, DecodeFlags {
  readonly interactive?: boolean;
  readonly rev: string;
  readonly prevKv?: boolean;
  readonly progressNotify?: boolean;
}

const watchOptions: readonly Option[] = [
  new OptionOf("--prefix", "all keys with this prefix"),
  new OptionOf("--rev <revision>", "start at this revision; 0: only new changes").default("0"),
  new OptionOf("--prev-kv", "print the previous value"),
  new OptionOf("--progress-notify", "print the revision periodically while there are no changes"),
];

/** @param afterDashes the words after a bare `--` on the command line */
export function addWatchVerb(program: CtlCommand, afterDashes: readonly string[] | undefined): void {
  const watch = program
    .command("watch")
    .description("print the changes of a key or a range of keys; a command after -- runs for each change")
    .argument("[key]", "default: ETCDCTL_WATCH_KEY")
    .argument("[range-end]", "default: ETCDCTL_WATCH_RANGE_END")
    .option(
      "-i, --interactive",
      "read `watch [options] <key> [range-end] [-- <command>]` and `progress` from standard input",
    );
  for (const option of watchOptions) watch.addOption(option);
  watch.addOption(decodeOption());
  watch.withSession(async (session, key: string | undefined, rangeEnd: string | undefined, flags: WatchFlags) => {
    const operands = [key, rangeEnd].filter((each) => each !== undefined);
    const watched = flags.interactive === true ? undefined : watchedRange(operands);
    const decoder = await loadDecoder(flags, session.flags.writeOut);
    const stream = new WatchStream(session, decoder, await session.bidi(Watch.method.watch, { requireLeader: true }));
    if (watched === undefined) return interactive(stream);
    stream.add(watched.key, watched.rangeEnd, flags, afterDashes);
    return stream.ended;
  });
}

/** Returns the range of the operands. Without operands, variables set it. @throws CtlError if both are missing */
function watchedRange([key, rangeEnd]: readonly string[]): { readonly key: string; readonly rangeEnd?: string } {
  const range = (first: string, end: string | undefined) => ({ key: first, ...(end ? { rangeEnd: end } : {}) });
  if (key !== undefined) return range(key, rangeEnd);
  const variable = process.env["ETCDCTL_WATCH_KEY"] ?? "";
  if (variable === "") throw badArguments("watch command needs a key; add one, or set ETCDCTL_WATCH_KEY");
  return range(variable, process.env["ETCDCTL_WATCH_RANGE_END"]);
}

/** Reads commands from standard input. The end of the input is an error, as in etcdctl. */
async function interactive(stream: WatchStream): Promise<never> {
  const lines = new InputLines();
  const closed = (async (): Promise<never> => {
    for (let line = await lines.next(); line !== undefined; line = await lines.next()) {
      const words = wordsOf(line);
      if (words[0] === "progress") stream.askProgress();
      else if (words[0] === "watch") addFromLine(stream, words.slice(1), line);
      else process.stderr.write(`Invalid command ${line} (only support watch)\n`);
    }
    throw new CtlError("Error reading watch request line: EOF", ctlExit.invalidInput);
  })();
  return Promise.race([closed, stream.ended]);
}

function addFromLine(stream: WatchStream, words: readonly string[], line: string): void {
  const dashes = words.indexOf("--");
  const command = new Command("watch").exitOverride().configureOutput({ writeErr: () => {} });
  command.argument("[key]").argument("[range-end]");
  for (const option of watchOptions) command.addOption(option);
  try {
    command.parse(dashes < 0 ? [...words] : words.slice(0, dashes), { from: "user" });
    const { key, rangeEnd } = watchedRange(command.args);
    stream.add(key, rangeEnd, command.opts<WatchFlags>(), dashes < 0 ? undefined : words.slice(dashes + 1));
  } catch (error) {
    process.stderr.write(`Invalid command ${line} (${messageOf(error)})\n`);
  }
}

class WatchStream {
  /** Never resolves; rejects when the stream ends or a command fails. */
  readonly ended: Promise<never>;
  readonly #session: Session;
  readonly #decoder: Decoder | undefined;
  readonly #stream: ClientDuplexStream<Buffer, Buffer>;
  /** Commands by watch id. The server creates watches in the order of the requests. */
  readonly #commands = new Map<bigint, readonly string[]>();
  readonly #asked: (readonly string[] | undefined)[] = [];
  readonly #end = Promise.withResolvers<never>();
  #working: Promise<void> = Promise.resolve();
  #hasEnded = false;

  constructor(session: Session, decoder: Decoder | undefined, stream: ClientDuplexStream<Buffer, Buffer>) {
    this.#session = session;
    this.#decoder = decoder;
    this.#stream = stream;
    this.ended = this.#end.promise;
    stream.on("data", (bytes: Buffer) => {
      this.#working = this.#working
        .then(() => this.#take(fromBinary(WatchResponseSchema, bytes)))
        .catch((error: unknown) => this.#end.reject(error instanceof Error ? error : new Error(String(error))));
    });
    stream.on("error", (error: ServiceError) => this.#canceled(streamErrorText(error)));
    stream.on("end", () => this.#canceled("the stream ended"));
  }

  add(key: string, rangeEnd: string | undefined, flags: WatchFlags, command: readonly string[] | undefined): void {
    this.#asked.push(command);
    const value = {
      ...rangeOf(key, rangeEnd, flags),
      startRevision: countFrom("revision", flags.rev),
      prevKv: flags.prevKv === true,
      progressNotify: flags.progressNotify === true,
    };
    this.#send({ requestUnion: { case: "createRequest", value } });
  }

  askProgress(): void {
    this.#send({ requestUnion: { case: "progressRequest", value: {} } });
  }

  #send(request: MessageInitShape<typeof WatchRequestSchema>): void {
    this.#stream.write(Buffer.from(toBinary(WatchRequestSchema, create(WatchRequestSchema, request))));
  }

  async #take(response: WatchResponse): Promise<void> {
    if (response.created) {
      const command = this.#asked.shift();
      if (command !== undefined) this.#commands.set(response.watchId, command);
    }
    if (response.canceled) {
      const compacted = "etcdserver: mvcc: required revision has been compacted";
      this.#canceled(response.compactRevision > 0n ? compacted : response.cancelReason);
      return;
    }
    if (response.created) return;
    this.#print(response);
    const command = this.#commands.get(response.watchId);
    if (command !== undefined) for (const event of response.events) await execute(command, response, event);
  }

  #print(response: WatchResponse): void {
    const { writeOut, hex } = this.#session.flags;
    printAs(writeOut, {
      simple: () =>
        response.events.length === 0
          ? `progress notify: ${response.header?.revision ?? 0n}\n`
          : Buffer.concat(response.events.map((event) => eventLines(event, hex, this.#decoder))),
      fields: () => headerFields(response.header) + response.events.map(eventFields).join(""),
      json: () => `${responseJson(response, this.#decoder)}\n`,
      protobuf: () => Buffer.from(toBinary(WatchResponseSchema, response)),
    });
  }

  #canceled(reason: string): void {
    if (this.#hasEnded) return;
    this.#hasEnded = true;
    process.stderr.write(`watch was canceled (${reason})\n`);
    this.#end.reject(new CtlError("watch is canceled by the server", ctlExit.interrupted));
  }
}

const typeOf = (event: Event): string => (event.type === EventType.DELETE ? "DELETE" : "PUT");

function eventLines(event: Event, hex: boolean | undefined, decoder: Decoder | undefined): Buffer {
  const [kv, prevKv] = [event.kv, event.prevKv].map((each) => (each && decoder ? decoder.withYaml(each) : each));
  return Buffer.concat([
    Buffer.from(`${typeOf(event)}\n`),
    ...(prevKv === undefined ? [] : [keyValueLines(prevKv, hex)]),
    ...(kv === undefined ? [] : [keyValueLines(kv, hex)]),
  ]);
}

function eventFields(event: Event): string {
  const { kv, prevKv } = event;
  return (
    fieldLine("Type", typeOf(event)) +
    (prevKv === undefined ? "" : keyValueFields(prevKv, "Prev")) +
    (kv === undefined ? "" : keyValueFields(kv))
  );
}

/** The format of the struct in etcd's client library, which differs from the message. */
function responseJson(
  { header, events, compactRevision, canceled, created, cancelReason }: WatchResponse,
  decoder: Decoder | undefined,
): string {
  const head = header === undefined ? "{}" : goJson(ResponseHeaderSchema, header);
  const list = events.map((event) => goJson(EventSchema, event, decoder?.jsonFields)).join(",");
  return `{"Header":${head},"Events":[${list}],"CompactRevision":${compactRevision},"Canceled":${canceled},"Created":${created},"CancelReason":${jsonOfValue(cancelReason)}}`;
}

/** Runs a command for one event and waits for its end. It inherits standard output and standard error. */
async function execute(command: readonly string[], { header }: WatchResponse, event: Event): Promise<void> {
  const [program = "", ...args] = command.map(plain);
  const child = spawn(program, args, {
    stdio: ["ignore", "inherit", "inherit"],
    env: {
      ...process.env,
      ETCD_WATCH_REVISION: String(header?.revision ?? 0n),
      ETCD_WATCH_EVENT_TYPE: `"${typeOf(event)}"`,
      ETCD_WATCH_KEY: goQuote(event.kv?.key ?? new Uint8Array()),
      ETCD_WATCH_VALUE: goQuote(event.kv?.value ?? new Uint8Array()),
    },
  });
  const outcome = await new Promise<string | undefined>((resolve) => {
    child.once("error", (error) => resolve(error.message));
    child.once("exit", (code, signal) => resolve(code === 0 ? undefined : `exit status ${code ?? signal}`));
  });
  if (outcome !== undefined) throw new CtlError(`command "${command.join(" ")}" failed (${outcome})`);
}
