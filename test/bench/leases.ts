/*
 * Measures a lessor with hundreds of thousands of leases: grants, renewals, and the periodic checks for expired leases
 * and due checkpoints. Throws if one check returns more leases than its limit, however many are due.
 *
 *   node --import tsx test/bench/leases.ts [LEASES]
 */
import { defaultMemberConfig } from "../../core/config.ts";
import { leaseIdOf } from "../../core/ids.ts";
import { Lessor } from "../../core/lease/lessor.ts";
import { SimBackend } from "../../sim/backend/backend.ts";

const count = Number(process.argv[2] ?? 300_000);
const config = { ...defaultMemberConfig, leaseCheckpoints: true };
const { leaseCheckMs, leaseRevokesPerCheckMax, leaseCheckpointsPerCheckMax, leaseCheckpointMs } = config;
const lessor = new Lessor(new SimBackend(), config);
const ids = Array.from({ length: count }, (_, number) => leaseIdOf(BigInt(number) * 7_919n + 1n));

function timed(what: string, pieces: number, body: () => void): void {
  const startedMs = performance.now();
  body();
  const ms = performance.now() - startedMs;
  const each = ((ms * 1_000) / pieces).toFixed(2);
  console.log(`${what.padEnd(46)} ${ms.toFixed(1).padStart(9)} ms  ${each.padStart(8)} µs each`);
}

/** Repeats a periodic check until nothing is due, and prints the duration of the slowest one. */
function checkUntilIdle(what: string, fromMs: number, check: (nowMs: number) => number): number {
  let nowMs = fromMs;
  let slowestMs = 0;
  let total = 0;
  let checks = 0;
  for (let idle = 0; idle < 3; checks++, nowMs += leaseCheckMs) {
    const startedMs = performance.now();
    const found = check(nowMs);
    slowestMs = Math.max(slowestMs, performance.now() - startedMs);
    total += found;
    if (total > 0) idle = found === 0 ? idle + 1 : 0;
  }
  console.log(`${what.padEnd(46)} ${total} leases in ${checks} checks, slowest check ${slowestMs.toFixed(2)} ms`);
  return nowMs;
}

console.log(`${count.toLocaleString("en")} leases, one lessor`);
lessor.promote(0, 0);
timed("grant", count, () => {
  for (const leaseId of ids) lessor.grant(leaseId, 3_600, 0);
});
timed("renew, in another order", count, () => {
  for (let number = 0; number < count; number++) {
    const leaseId = ids[(number * 7_907) % count];
    if (leaseId !== undefined) lessor.renew(leaseId, 1_000);
  }
});
timed("check with nothing due", 100_000, () => {
  for (let check = 0; check < 100_000; check++) {
    lessor.expired(2_000, leaseRevokesPerCheckMax);
    lessor.checkpointsDue(2_000, leaseCheckpointsPerCheckMax);
  }
});
const afterMs = checkUntilIdle("checkpoints, all due at once", 1_000 + leaseCheckpointMs, (nowMs) => {
  const due = lessor.checkpointsDue(nowMs, leaseCheckpointsPerCheckMax);
  for (const { leaseId, remainingTtlSeconds } of due) lessor.checkpoint(leaseId, remainingTtlSeconds);
  if (due.length > leaseCheckpointsPerCheckMax) throw new Error("a check returned more checkpoints than its limit");
  // Checkpoints become due again and again. One round of them is enough.
  return nowMs > 1_000 + 2 * leaseCheckpointMs ? 0 : due.length;
});
timed("promote", count, () => lessor.promote(afterMs, 1_000));
checkUntilIdle("expiry, after the promotion", afterMs + 3_000_000, (nowMs) => {
  const due = lessor.expired(nowMs, leaseRevokesPerCheckMax);
  for (const leaseId of due) lessor.remove(leaseId);
  if (due.length > leaseRevokesPerCheckMax) throw new Error("a check returned more leases than its limit");
  return due.length;
});
