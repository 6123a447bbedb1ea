/*
 * The command make-mirror. It copies the keys of one cluster to another, then follows the changes. All changes of one
 * revision are written in one transaction, up to --max-txn-ops.
 */

import { create, fromBinary, type MessageInitShape, toBinary } from "@bufbuild/protobuf";
import type { ServiceError } from "@grpc/grpc-js";
import { Option } from "commander";
import {
  KV,
  type RequestOpSchema,
  Watch,
  WatchRequestSchema,
  type WatchResponse,
  WatchResponseSchema,
} from "../../../core/wire/gen/etcdserverpb/rpc_pb.ts";
import { type Event, Event_EventType as EventType } from "../../../core/wire/gen/mvccpb/kv_pb.ts";
import { badArguments, CtlError, ctlExit } from "../failure.ts";
import { bytesOf, rawText } from "../raw-text.ts";
import { switchOf } from "./arguments.ts";
import type { CtlCommand } from "./command.ts";
import { newTransport } from "./global-flags.ts";
import { countFrom, rangeOf } from "./operands.ts";
import { write } from "./print.ts";
import { Session, streamErrorText } from "./session.ts";

interface MirrorFlags {
  readonly prefix: string;
  readonly rev: string;
  readonly destPrefix: string;
  readonly noDestPrefix?: true;
  readonly maxTxnOps: string;
  readonly destCacert?: string;
  readonly destCert?: string;
  readonly destKey?: string;
  readonly destInsecureTransport: string;
  readonly destUser?: string;
  readonly destPassword?: string;
}

const pageKeys = 1000n;
const totalEveryMs = 30_000;

export function addMirrorVerb(program: CtlCommand): void {
  program
    .command("make-mirror")
    .description("copy keys to another cluster and keep them up to date; prints the number of copied keys every 30 s")
    .argument("<destination>", "endpoint of the other cluster")
    .option("--prefix <prefix>", "copy only keys with this prefix", "")
    .option("--rev <revision>", "copy only changes from this revision on; 0: copy all current keys first", "0")
    .option("--dest-prefix <prefix>", "replace the prefix by this one at the destination", "")
    // As a negation, it would share its value with --dest-prefix, and the last of both would win.
    .addOption(Object.assign(new Option("--no-dest-prefix", "remove the prefix at the destination"), { negate: false }))
    .option("--max-txn-ops <n>", "maximum number of operations in one transaction", "128")
    .option("--dest-cacert <file>", "PEM file with the certificate authority of the destination")
    .option("--dest-cert <file>", "PEM file with the client certificate for the destination")
    .option("--dest-key <file>", "PEM file with the key of that certificate")
    .option("--dest-insecure-transport <bool>", "use plain text for a destination without a scheme", "true")
    .option("--dest-user <user>", "user name at the destination, or name:password")
    .option("--dest-password <password>", "password of the user at the destination")
    .withSession(async (source, destination: string, flags: MirrorFlags) => {
      if (flags.noDestPrefix && flags.destPrefix !== "")
        throw badArguments("`--dest-prefix` and `--no-dest-prefix` cannot be set at the same time, choose one");
      const tls = {
        cacert: flags.destCacert,
        cert: flags.destCert,
        key: flags.destKey,
        insecureTransport: String(switchOf("--dest-insecure-transport", flags.destInsecureTransport)),
      };
      const target = new Session(
        {
          endpoints: [destination],
          writeOut: "simple",
          commandTimeout: source.flags.commandTimeout,
          user: flags.destUser,
          password: flags.destPassword,
        },
        newTransport(tls),
      );
      const mirror = new Mirror(source, target, flags);
      const timer = setInterval(() => write(`${mirror.total}\n`), totalEveryMs);
      try {
        await mirror.run();
      } finally {
        clearInterval(timer);
        target.close();
      }
    });
}

type Operation = MessageInitShape<typeof RequestOpSchema>;

class Mirror {
  /** Number of keys written or deleted at the destination. */
  total = 0;
  readonly #source: Session;
  readonly #target: Session;
  readonly #prefix: Buffer;
  readonly #targetPrefix: Buffer;
  readonly #operationsMax: number;
  readonly #startRevision: bigint;

  constructor(source: Session, target: Session, flags: MirrorFlags) {
    this.#source = source;
    this.#target = target;
    this.#prefix = bytesOf(flags.prefix);
    this.#targetPrefix = bytesOf(flags.noDestPrefix ? "" : flags.destPrefix || flags.prefix);
    this.#operationsMax = Math.max(1, Number(countFrom("number of operations", flags.maxTxnOps)));
    this.#startRevision = countFrom("revision", flags.rev);
  }

  /** Returns only by an error: the watch at the source ends, or the destination refuses a write. */
  async run(): Promise<never> {
    const from = this.#startRevision > 0n ? this.#startRevision : (await this.#copyAll()) + 1n;
    return this.#follow(from);
  }

  /** Copies all keys. Returns the revision at which they were read. */
  async #copyAll(): Promise<bigint> {
    const { key: first, rangeEnd } = rangeOf(rawText(this.#prefix), undefined, { prefix: true });
    let key = Buffer.from(first);
    let revision = 0n;
    for (;;) {
      const page = await this.#source.call(KV.method.range, { key, rangeEnd, limit: pageKeys, revision });
      revision = revision === 0n ? (page.message.header?.revision ?? 0n) : revision;
      for (const { key: each, value } of page.message.kvs) {
        await this.#target.call(KV.method.put, { key: this.#translated(each), value });
        this.total += 1;
      }
      const last = page.message.kvs.at(-1);
      if (!page.message.more || last === undefined) return revision;
      key = Buffer.concat([last.key, Buffer.from([0])]);
    }
  }

  async #follow(startRevision: bigint): Promise<never> {
    const stream = await this.#source.bidi(Watch.method.watch, { requireLeader: true });
    const range = rangeOf(rawText(this.#prefix), undefined, { prefix: true });
    const request = create(WatchRequestSchema, {
      requestUnion: { case: "createRequest", value: { ...range, startRevision } },
    });
    return new Promise<never>((_, reject) => {
      let working: Promise<void> = Promise.resolve();
      stream.on("data", (bytes: Buffer) => {
        stream.pause();
        working = working
          .then(() => this.#take(fromBinary(WatchResponseSchema, bytes)))
          .then(() => void stream.resume())
          .catch(reject);
      });
      stream.on("error", (error: ServiceError) => reject(new CtlError(streamErrorText(error))));
      stream.on("end", () => reject(new CtlError("the watch of the source ended")));
      stream.write(Buffer.from(toBinary(WatchRequestSchema, request)));
    });
  }

  async #take(response: WatchResponse): Promise<void> {
    if (response.canceled) {
      const compacted = "etcdserver: mvcc: required revision has been compacted";
      throw new CtlError(response.compactRevision > 0n ? compacted : response.cancelReason, ctlExit.interrupted);
    }
    let group: Operation[] = [];
    let revision = 0n;
    for (const event of response.events) {
      const at = event.kv?.modRevision ?? 0n;
      if ((at !== revision && group.length > 0) || group.length >= this.#operationsMax) {
        await this.#commit(group);
        group = [];
      }
      revision = at;
      group.push(this.#operationOf(event));
    }
    await this.#commit(group);
  }

  async #commit(success: readonly Operation[]): Promise<void> {
    if (success.length === 0) return;
    await this.#target.call(KV.method.txn, { success: [...success] });
    this.total += success.length;
  }

  #operationOf({ type, kv }: Event): Operation {
    const key = this.#translated(kv?.key ?? new Uint8Array());
    return type === EventType.DELETE
      ? { request: { case: "requestDeleteRange", value: { key } } }
      : { request: { case: "requestPut", value: { key, value: kv?.value ?? new Uint8Array() } } };
  }

  #translated(key: Uint8Array): Uint8Array {
    return Buffer.concat([this.#targetPrefix, Buffer.from(key).subarray(this.#prefix.length)]);
  }
}
