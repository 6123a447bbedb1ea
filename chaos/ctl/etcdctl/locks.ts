/*
 * The commands lock and elect. Each holds its place in the queue with a lease of its own, which it keeps alive. The
 * server's Lock and Election services decide the order. A signal releases the place.
 */

import { spawn } from "node:child_process";
import { fromBinary, type MessageInitShape, type MessageShape } from "@bufbuild/protobuf";
import type { ServiceError } from "@grpc/grpc-js";
import { Lease } from "../../../core/wire/gen/etcdserverpb/rpc_pb.ts";
import { Election, LeaderResponseSchema } from "../../../core/wire/gen/v3electionpb/election_pb.ts";
import { Lock } from "../../../core/wire/gen/v3lockpb/lock_pb.ts";
import { onFirstSignal } from "../../../reports/host/signals.ts";
import { badArguments, CtlError, failureOf } from "../failure.ts";
import { bytesOf, plain } from "../raw-text.ts";
import type { CtlCommand } from "./command.ts";
import { keepAlive } from "./leases.ts";
import { countFrom } from "./operands.ts";
import { bytesLine, keyValueLines, write } from "./print.ts";
import { type Session, streamErrorText, type Unary } from "./session.ts";

/** Waiting for a lock or an election has no time limit. */
const patienceMs = Number.POSITIVE_INFINITY;
const electionTtlSeconds = 60;

/** @param afterDashes the words after a bare `--` on the command line */
export function addLockVerbs(program: CtlCommand, afterDashes: readonly string[] | undefined): void {
  program
    .command("lock")
    .description("hold a lock until interrupted, or while a command runs")
    .argument("<name>")
    .argument("[command...]", "command to run, with ETCD_LOCK_KEY and ETCD_LOCK_REV set")
    .option("--ttl <seconds>", "time to live of the lease that holds the lock", "10")
    .withSession(async (session, name: string, typed: readonly string[], { ttl }: { readonly ttl: string }) => {
      const command = [...typed, ...(afterDashes ?? [])];
      const lease = await holdLease(session, countFrom("TTL", ttl), "session expired");
      try {
        const { key, header } = await lease.awaitTurn(Lock.method.lock, { name: bytesOf(name), lease: lease.id });
        if (command.length === 0) {
          write(Buffer.concat([bytesLine(key, session.flags.hex), Buffer.from("\n")]));
          await lease.until;
          return undefined;
        }
        return await Promise.race([runHolding(command, { key, revision: header?.revision ?? 0n }), lease.until]);
      } finally {
        await lease.giveUp();
      }
    });

  program
    .command("elect")
    .description("become a candidate in an election, or observe one with --listen")
    .argument("<name>")
    .argument("[proposal]")
    .option("-l, --listen", "print each new leader")
    .withSession(
      async (session, name: string, proposal: string | undefined, { listen }: { readonly listen?: boolean }) => {
        if (listen === true) {
          await observe(session, name);
          return;
        }
        if (proposal === undefined) throw badArguments("no proposal argument but -l not set");
        const lease = await holdLease(session, BigInt(electionTtlSeconds), "elect: session expired");
        try {
          const value = bytesOf(proposal);
          const candidate = { name: bytesOf(name), lease: lease.id, value };
          const { leader } = await lease.awaitTurn(Election.method.campaign, candidate);
          if (leader === undefined) return;
          write(Buffer.concat([bytesLine(leader.key, session.flags.hex), bytesLine(value, session.flags.hex)]));
          await lease.until;
          await session.call(Election.method.resign, { leader });
        } finally {
          await lease.giveUp();
        }
      },
    );
}

// ---- a lease of one's own --------------------------------------------------------------------------------------

interface HeldLease {
  readonly id: bigint;
  /** Resolves on SIGINT or SIGTERM; rejects when the lease is lost. */
  readonly until: Promise<undefined>;
  /** Makes the call that waits in the queue. @throws CtlError if a signal comes first */
  awaitTurn<Of extends Unary>(method: Of, init: MessageInitShape<Of["input"]>): Promise<MessageShape<Of["output"]>>;
  giveUp(): Promise<void>;
}

async function holdLease(session: Session, TTL: bigint, lostText: string): Promise<HeldLease> {
  const { message } = await session.call(Lease.method.leaseGrant, { TTL });
  const { ID: id } = message;
  const stop = new AbortController();
  const interrupted = new Promise<undefined>((resolve) => {
    onFirstSignal(() => resolve(undefined));
  });
  const lost = keepAlive(session, id, () => {}, stop.signal).then(() => {
    if (!stop.signal.aborted) throw new CtlError(lostText);
    return undefined;
  });
  const until = Promise.race([interrupted, lost]);
  // Prevents an unhandled rejection if no caller waits for it.
  until.catch(() => {});
  return {
    id,
    until,
    async awaitTurn(method, init) {
      const granted = await Promise.race([session.callAt(session.endpoints[0] ?? "", method, init, patienceMs), until]);
      if (granted === undefined) throw new CtlError("context canceled");
      return granted.message;
    },
    async giveUp() {
      stop.abort();
      // An expired lease holds no lock.
      await session.call(Lease.method.leaseRevoke, { ID: id }).catch(failureOf);
    },
  };
}

/** Runs the command while the lock is held. Returns its exit code. */
async function runHolding(
  command: readonly string[],
  held: { readonly key: Uint8Array; readonly revision: bigint },
): Promise<number> {
  const [program = "", ...args] = command.map(plain);
  const child = spawn(program, args, {
    stdio: "inherit",
    env: { ...process.env, ETCD_LOCK_KEY: Buffer.from(held.key).toString(), ETCD_LOCK_REV: String(held.revision) },
  });
  return new Promise((resolve, reject) => {
    child.once("error", (error) => reject(new CtlError(error.message)));
    child.once("exit", (code) => resolve(code ?? 1));
  });
}

async function observe(session: Session, name: string): Promise<void> {
  const stream = await session.serverStream(Election.method.observe, { name: bytesOf(name) });
  await new Promise<void>((resolve, reject) => {
    onFirstSignal(resolve);
    stream.on("data", (bytes: Buffer) => {
      const { kv } = fromBinary(LeaderResponseSchema, bytes);
      if (kv !== undefined) write(keyValueLines(kv, session.flags.hex));
    });
    stream.on("error", (error: ServiceError) => reject(new CtlError(streamErrorText(error))));
    stream.on("end", () => reject(new CtlError("elect: observer lost")));
  });
  stream.cancel();
}
