/*
 * The large stores. One stock member is filled with transactions, which takes a fraction of the time that three members
 * need for single puts. Its snapshot then gives every member of both clusters the same content.
 */
import { randomBytes } from "node:crypto";
import { statSync } from "node:fs";
import type { PutRequest, Request } from "../../../core/index.ts";
import {
  BenchClient,
  type Cluster,
  plannedCluster,
  putOf,
  startCluster,
  started,
  stock,
  type Target,
} from "../servers.ts";
import { onlyServer } from "../side-by-side.ts";
import { restoreSnapshot, saveSnapshot } from "../snapshot-tools.ts";

export interface Store {
  readonly name: string;
  readonly title: string;
  readonly keys: number;
  /** Puts beyond the number of keys overwrite them. */
  readonly puts: number;
  /** Within the default limits for the operations and the size of a request. */
  readonly putsPerTransaction: number;
  /** Estimated size of the backend. */
  readonly fileBytes: number;
  valueBytesOf(put: number): number;
}

export function storesAt(scale: number): readonly Store[] {
  const scaled = (count: number): number => Math.round(count * scale);
  const [keys, fileBytes] = [scaled(1_000_000), scaled(1.6e9)];
  return [
    {
      ...{ name: "keys", title: `${keys.toLocaleString("en")} keys`, keys, puts: keys, putsPerTransaction: 125 },
      ...{ fileBytes: 400 * keys, valueBytesOf: () => 256 },
    },
    {
      ...{ name: "bytes", title: `${Number((fileBytes / 1e9).toPrecision(2))} GB`, fileBytes },
      ...{ keys: scaled(40_000), puts: scaled(120_000), putsPerTransaction: 50 },
      valueBytesOf: (put) => 4_096 + ((put * 7_919) % 16_381),
    },
  ];
}

const noise = randomBytes(64 * 1024);

export const noiseOf = (put: number, bytes: number): Uint8Array => noise.subarray(put % 40_000).subarray(0, bytes);

/** The keys look like those of Kubernetes, and arrive in a scattered order. */
export function storePut(store: Store, put: number): PutRequest {
  const number = put % store.keys;
  const name = (Math.imul(number, 0x9e37_79b1) >>> 0).toString(16).padStart(8, "0");
  return putOf(`/registry/pods/ns-${number % 97}/object-${name}`, noiseOf(put, store.valueBytesOf(put)));
}

export const transactionOf = (puts: readonly PutRequest[]): Request => ({
  type: "txn",
  compares: [],
  success: puts,
  failure: [],
});

const flags = ["--quota-backend-bytes", "8000000000"];

/** @returns the size of the file */
export async function fillSnapshot(store: Store, file: string): Promise<number> {
  const cluster = await startCluster(stock, 1, [...flags, "--unsafe-no-fsync"]);
  const client = new BenchClient(onlyServer(cluster).clientPort);
  try {
    let next = 0;
    const fill = async (): Promise<void> => {
      for (let from = next; from < store.puts; from = next) {
        next = Math.min(store.puts, from + store.putsPerTransaction);
        const puts = Array.from({ length: next - from }, (_none, number) => storePut(store, from + number));
        await client.ask(transactionOf(puts), 60_000);
      }
    };
    await Promise.all(Array.from({ length: 4 }, fill));
    await saveSnapshot(onlyServer(cluster), file);
    return statSync(file).size;
  } finally {
    client.close();
    await cluster.close();
  }
}

/** Starts three members with the content of the snapshot. */
export async function restoredCluster(target: Target, file: string): Promise<Cluster> {
  const cluster = await plannedCluster(target, 3, flags);
  const restores = await Promise.allSettled(
    cluster.servers.map((server) => restoreSnapshot(target, file, server.identityFlags)),
  );
  const failed = restores.find((restore) => restore.status === "rejected");
  if (failed === undefined) return started(cluster);
  await cluster.close();
  throw failed.reason;
}
