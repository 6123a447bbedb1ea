/*
 * The requests that random sequences avoid still get their known answers from a Faultline process and from a stock etcd.
 */
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { stockEtcd, whyNoStockEtcd } from "../../cluster/stock-etcd.ts";
import { avoided } from "./avoided.ts";
import { differences, explain } from "./differences.ts";
import { GrpcTarget, ours } from "./grpc-target.ts";
import { type Plain, printed } from "./messages.ts";
import { Session } from "./session.ts";
import type { Sequence, Step } from "./steps.ts";

const call = (method: string, request: Plain): Step => ({ do: "call", method, request });
const suite = whyNoStockEtcd === undefined ? describe : describe.skip;
const reason = whyNoStockEtcd === undefined ? "" : `: skipped, ${whyNoStockEtcd}`;

suite(`differences that random sequences avoid${reason}`, () => {
  let process: GrpcTarget;
  let stock: GrpcTarget;
  beforeAll(async () => {
    process = await GrpcTarget.start(ours, ["--bcrypt-cost=4"]);
    stock = await GrpcTarget.start(stockEtcd.binary, ["--bcrypt-cost=4"]);
  });
  afterAll(async () => {
    await process?.close();
    await stock?.close();
  });

  // This test runs first, because nothing may have been written or compacted.
  test("a store that was never compacted gives equal answers", async () => {
    const sequence: Sequence = [
      [
        call("HashKV", {}),
        call("Range", { key: "a", revision: -1 }),
        call("Range", { key: "a", revision: 2 }),
        call("Put", { key: "a", value: "1" }),
        call("HashKV", { revision: 2 }),
        call("HashKV", { revision: 3 }),
        call("Range", { key: "a", revision: 1 }),
        call("Txn", { success: [{ requestRange: { key: "a", revision: -1 } }, { requestPut: { key: "b" } }] }),
        call("Compact", { revision: -1 }),
        call("Compact", { revision: 0 }),
        call("Compact", { revision: 0 }),
        call("Txn", { success: [{ requestRange: { key: "a", revision: -1 } }, { requestPut: { key: "c" } }] }),
        call("Range", { key: "a", revision: -1 }),
        call("Compact", { revision: 3, physical: true }),
        call("HashKV", {}),
        call("Compact", { revision: 4 }),
      ],
    ];
    const [own, other] = [await new Session(process).runSteps(sequence), await new Session(stock).runSteps(sequence)];
    const differing = own.filter((seen, position) => {
      const beside = other[position];
      return beside === undefined || explain(seen, beside) === undefined;
    });
    expect(differing.map((seen) => `${printed(seen)} but ${printed(other[own.indexOf(seen)])}`)).toEqual([]);
    expect(other).toHaveLength(own.length);
  });

  test.each(avoided)("still differs: $name", async (entry) => {
    const number = entry.sequence.flat().length;
    const lastOf = async (target: GrpcTarget): Promise<string> => {
      const session = new Session(target);
      await session.reset({ cleanly: false });
      const seen = await session.runSteps(entry.sequence);
      return printed(seen.find(({ step }) => step.startsWith(`${number} `)));
    };
    expect(await lastOf(process)).toContain(entry.ours);
    expect(await lastOf(stock)).toContain(entry.stock);
    if (entry.stockDies) await stock.restart();
  });
});

test("every known difference has a unique name and a reason", () => {
  const written = [...differences, ...avoided];
  expect(new Set(written.map(({ name }) => name)).size).toBe(written.length);
  for (const { reason: why } of written) expect(why.length).toBeGreaterThan(20);
});
