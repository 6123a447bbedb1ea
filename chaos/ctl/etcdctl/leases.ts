/*
 * The lease commands. Ids are hexadecimal, times to live are in seconds.
 */
import { create, fromBinary, toBinary } from "@bufbuild/protobuf";
import type { ServiceError } from "@grpc/grpc-js";
import {
  Lease,
  LeaseKeepAliveRequestSchema,
  type LeaseKeepAliveResponse,
  LeaseKeepAliveResponseSchema,
} from "../../../core/wire/gen/etcdserverpb/rpc_pb.ts";
import { CtlError, ctlExit } from "../failure.ts";
import { rawText } from "../raw-text.ts";
import type { CtlCommand } from "./command.ts";
import { countFrom, leaseIdFrom } from "./operands.ts";
import { fieldLine, flatHeaderJson, goQuote, headerFields, leaseText, print } from "./print.ts";
import { type Session, streamErrorText } from "./session.ts";

export function addLeaseVerbs(program: CtlCommand): void {
  const lease = program.command("lease").description("manage leases, which delete their keys when they expire");
  lease
    .command("grant")
    .description("grant a lease with this time to live in seconds")
    .argument("<ttl>")
    .withSession(async (session, ttl: string) => {
      const answer = await session
        .call(Lease.method.leaseGrant, { TTL: countFrom("TTL", ttl) })
        .catch(rethrownAs("failed to grant lease"));
      const { header, ID, TTL, error } = answer.message;
      print(session, answer, {
        simple: () => `lease ${leaseText(ID)} granted with TTL(${TTL}s)\n`,
        fields: () => headerFields(header) + fieldLine("ID", ID) + fieldLine("TTL", TTL),
        json: () => `{${flatHeaderJson(header)},"ID":${ID},"TTL":${TTL},"Error":${JSON.stringify(error)}}`,
      });
    });
  lease
    .command("revoke")
    .description("revoke a lease and delete its keys")
    .argument("<lease-id>")
    .withSession(async (session, id: string) => {
      const ID = leaseIdFrom(id);
      const answer = await session.call(Lease.method.leaseRevoke, { ID }).catch(rethrownAs("failed to revoke lease"));
      print(session, answer, { simple: () => `lease ${leaseText(ID)} revoked\n` });
    });
  lease
    .command("timetolive")
    .description("print the remaining time of a lease")
    .argument("<lease-id>")
    .option("--keys", "also print its keys")
    .withSession(async (session, id: string, { keys }: { readonly keys?: boolean }) => {
      const answer = await session.call(Lease.method.leaseTimeToLive, { ID: leaseIdFrom(id), keys: keys === true });
      const { header, ID, TTL, grantedTTL, keys: attached } = answer.message;
      print(session, answer, {
        simple: () => {
          if (grantedTTL === 0n && TTL === -1n) return `lease ${leaseText(ID)} already expired\n`;
          const list = attached.map(rawText).join(" ");
          const shown = keys === true ? `, attached keys([${list}])` : "";
          return `lease ${leaseText(ID)} granted with TTL(${grantedTTL}s), remaining(${TTL}s)${shown}\n`;
        },
        fields: () =>
          headerFields(header) +
          fieldLine("ID", ID) +
          fieldLine("TTL", TTL) +
          fieldLine("GrantedTTL", grantedTTL) +
          attached.map((key) => fieldLine("Key", goQuote(key))).join(""),
        json: () => {
          const list = attached.map((key) => `"${Buffer.from(key).toString("base64")}"`).join(",");
          const shown = attached.length === 0 ? "null" : `[${list}]`;
          return `{${flatHeaderJson(header)},"id":${ID},"ttl":${TTL},"granted-ttl":${grantedTTL},"keys":${shown}}`;
        },
      });
    });
  lease
    .command("list")
    .description("list all leases")
    .withSession(async (session) => {
      const answer = await session.call(Lease.method.leaseLeases, {});
      const { header, leases } = answer.message;
      print(session, answer, {
        simple: () => `found ${leases.length} leases\n${leases.map(({ ID }) => `${leaseText(ID)}\n`).join("")}`,
        fields: () => headerFields(header) + leases.map(({ ID }) => fieldLine("ID", ID)).join(""),
        json: () => `{${flatHeaderJson(header)},"leases":[${leases.map(({ ID }) => `{"id":${ID}}`).join(",")}]}`,
      });
    });
  lease
    .command("keep-alive")
    .description("renew a lease until interrupted")
    .argument("<lease-id>")
    .option("--once", "renew it once")
    .withSession(async (session, id: string, { once }: { readonly once?: boolean }) => {
      const ID = leaseIdFrom(id);
      const stop = new AbortController();
      const onRenewed = (message: LeaseKeepAliveResponse): void => {
        printRenewed(session, message);
        if (once === true) stop.abort();
      };
      await keepAlive(session, ID, onRenewed, stop.signal);
      if (stop.signal.aborted) return;
      if (once === true) throw new CtlError("etcdserver: requested lease not found", ctlExit.badConnection);
      process.stdout.write(`lease ${leaseText(ID)} expired or revoked.\n`);
    });
}

/** Rethrows an error with the failed action in front. */
const rethrownAs =
  (what: string) =>
  (error: unknown): never => {
    if (error instanceof CtlError) throw new CtlError(`${what} (${error.message})`, error.exitCode);
    throw error;
  };

function printRenewed(session: Session, message: LeaseKeepAliveResponse): void {
  const { header, ID, TTL } = message;
  const bytes = toBinary(LeaseKeepAliveResponseSchema, message);
  print(
    session,
    { schema: LeaseKeepAliveResponseSchema, message, bytes },
    {
      simple: () => `lease ${leaseText(ID)} keepalived with TTL(${TTL})\n`,
      fields: () => headerFields(header) + fieldLine("ID", ID) + fieldLine("TTL", TTL),
      json: () => `{${flatHeaderJson(header)},"ID":${ID},"TTL":${TTL}}`,
    },
  );
}

/**
 * Renews the lease each time a third of its time to live has passed.
 *
 * @returns when the lease has ended or `signal` aborts
 */
export async function keepAlive(
  session: Session,
  ID: bigint,
  renewed: (message: LeaseKeepAliveResponse) => void,
  signal?: AbortSignal,
): Promise<void> {
  const stream = await session.bidi(Lease.method.leaseKeepAlive);
  let timer: NodeJS.Timeout | undefined;
  try {
    await new Promise<void>((resolve, reject) => {
      signal?.addEventListener("abort", () => resolve(), { once: true });
      stream.on("error", (error: ServiceError) => reject(new CtlError(streamErrorText(error))));
      stream.on("end", resolve);
      stream.on("data", (bytes: Buffer) => {
        const message = fromBinary(LeaseKeepAliveResponseSchema, bytes);
        if (message.TTL <= 0n) {
          resolve();
          return;
        }
        try {
          renewed(message);
        } catch (error) {
          reject(error);
        }
        timer = setTimeout(() => stream.write(requestOf(ID)), (Number(message.TTL) * 1000) / 3);
      });
      stream.write(requestOf(ID));
    });
  } finally {
    clearTimeout(timer);
    stream.cancel();
  }
}

const requestOf = (ID: bigint): Buffer =>
  Buffer.from(toBinary(LeaseKeepAliveRequestSchema, create(LeaseKeepAliveRequestSchema, { ID })));
