/*
 * Does the lease tasks of one leadership, and checks the timers of core's lessor. A lease never expires before the time
 * that any leader has promised. It expires soon after its time, and its checkpoints follow its remaining time.
 * Source: etcd v3 API, Lease; expiry and leader change.
 */

import { revokeRetryMs } from "../../../../core/store-only.ts";
import { act } from "../../recording/recorder.ts";
import { type MemberView, replyOf } from "../context.ts";
import type { LeaseGrant } from "../model/lease-grant.ts";
import { idOfLease } from "../requests.ts";
import { expectSame, fail } from "./expect.ts";

interface Timer {
  readonly grant: LeaseGrant;
  /** The time of the lease ends between these two. */
  readonly earliestMs: number;
  readonly latestMs: number;
  /** From this time on, the lessor has one election timeout to report the lease as expired. */
  reportMs: number;
  /** Infinite until the remaining time is a whole second below the granted time. */
  checkpointMs: number;
}

export class LeaseTimers {
  readonly #member: MemberView;
  readonly #electionMs: number;
  readonly #timers = new Map<string, Timer>();

  /** Makes the member the primary. */
  constructor(member: MemberView) {
    const { config, machine, state, run } = member;
    this.#member = member;
    this.#electionMs = config.electionTicks * config.tickMs;
    run.trace?.(...act(member.name, `starts the lease timers`));
    machine.lessor.promote(run.nowMs, this.#electionMs);
    // A new primary spreads the expiries if it cannot revoke all leases in one check.
    const spreadMs = Math.floor(state.leases.size / config.leaseRevokesPerCheckMax) * 1_000;
    for (const [lease, { grant, checkpointSeconds }] of state.leases) {
      const seconds = Math.min(checkpointSeconds || grant.ttlSeconds, grant.ttlSeconds);
      const endMs = run.nowMs + seconds * 1_000 + this.#electionMs;
      this.#start(lease, grant, Math.max(endMs, member.cluster.promisedMs.get(grant) ?? 0), spreadMs);
    }
  }

  /** Call it after the grant, the renewal or the revoke of the lease. */
  restart(lease: string): void {
    const { state, run, cluster } = this.#member;
    const grant = state.leases.get(lease)?.grant;
    if (grant === undefined) {
      this.#timers.delete(lease);
      return;
    }
    const endMs = run.nowMs + grant.ttlSeconds * 1_000;
    cluster.promisedMs.set(grant, endMs);
    this.#start(lease, grant, endMs, 0);
  }

  renew(lease: string): void {
    const { machine, run, name } = this.#member;
    const timer = this.#timers.get(lease);
    const actual = machine.lessor.renew(idOfLease(lease), run.nowMs);
    run.trace?.(...act(name, `answers the keep-alive of lease ${lease} with ${actual} s`, replyOf(this.#member)));
    const isAlive = timer !== undefined && run.nowMs < (actual > 0 ? timer.latestMs : timer.earliestMs);
    const expected = isAlive ? timer.grant.ttlSeconds : 0;
    expectSame(this.#member, "wrong-answer", { of: { op: "leaseKeepAlive", lease }, expected, actual });
    if (isAlive) this.restart(lease);
  }

  checkTimeToLive(lease: string): void {
    const { machine, run } = this.#member;
    const timer = this.#timers.get(lease);
    const left = machine.lessor.timeToLive(idOfLease(lease), run.nowMs);
    const of = `the granted time of lease ${lease}`;
    expectSame(this.#member, "wrong-answer", {
      of,
      expected: timer?.grant.ttlSeconds,
      actual: left?.grantedTtlSeconds,
    });
    if (left !== undefined) this.#checkSeconds(lease, "time to live", left.ttlSeconds, Math.floor);
  }

  /** Proposes revokes and checkpoints. */
  tick(areProposalsRefused: boolean): void {
    const { cluster, machine, run } = this.#member;
    const expired = this.#expired();
    const checkpoints = this.#checkpoints();
    if (areProposalsRefused) {
      for (const { lease } of checkpoints) machine.lessor.checkpointRefused(idOfLease(lease), run.nowMs);
      return;
    }
    // As in etcd, these commands name a lease only by its id. They would also affect a later lease with the same id.
    const isMeant = (lease: string): boolean =>
      [undefined, this.#timerOf(lease).grant].includes(cluster.log.lastState.leases.get(lease)?.grant);
    for (const lease of expired.filter(isMeant)) cluster.log.append({ op: "leaseRevoke", lease });
    const leases = checkpoints.filter(({ lease }) => isMeant(lease));
    if (leases.length > 0) cluster.log.append({ op: "checkpoint", leases });
  }

  #expired(): readonly string[] {
    const { machine, config, run } = this.#member;
    const expired = machine.lessor.expired(run.nowMs, config.leaseRevokesPerCheckMax).map(String);
    for (const lease of expired) {
      const timer = this.#timerOf(lease);
      const earlyMs = timer.earliestMs - run.nowMs;
      if (earlyMs > 0) fail(this.#member, "lease-ends-early", `lease ${lease} expires ${earlyMs} ms before its time`);
      timer.reportMs = run.nowMs + revokeRetryMs;
    }
    if (expired.length === config.leaseRevokesPerCheckMax) return expired;
    for (const [lease, { reportMs, latestMs }] of this.#timers) {
      if (run.nowMs < reportMs + this.#electionMs) continue;
      fail(this.#member, "lease-ends-late", `lease ${lease} is not revoked ${run.nowMs - latestMs} ms after its time`);
    }
    return expired;
  }

  #checkpoints(): readonly { readonly lease: string; readonly seconds: number }[] {
    const { machine, config, run } = this.#member;
    const due = machine.lessor
      .checkpointsDue(run.nowMs, config.leaseCheckpointsPerCheckMax)
      .map(({ leaseId, remainingTtlSeconds }) => ({ lease: String(leaseId), seconds: remainingTtlSeconds }));
    const nextMs = run.nowMs + config.leaseCheckpointMs;
    for (const { lease, seconds } of due) {
      this.#checkSeconds(lease, "checkpoint", seconds, Math.ceil);
      this.#timerOf(lease).checkpointMs = nextMs;
    }
    if (!config.leaseCheckpoints || due.length === config.leaseCheckpointsPerCheckMax) return due;
    for (const [lease, timer] of this.#timers) {
      if (run.nowMs >= timer.checkpointMs && run.nowMs < timer.earliestMs) {
        fail(
          this.#member,
          "checkpoint-missing",
          `lease ${lease} got no checkpoint within ${config.leaseCheckpointMs} ms`,
        );
      }
      if (timer.latestMs - run.nowMs <= (timer.grant.ttlSeconds - 1) * 1_000)
        timer.checkpointMs = Math.min(timer.checkpointMs, nextMs);
    }
    return due;
  }

  #start(lease: string, grant: LeaseGrant, earliestMs: number, spreadMs: number): void {
    const latestMs = earliestMs + spreadMs;
    this.#timers.set(lease, {
      grant,
      earliestMs,
      latestMs,
      reportMs: latestMs,
      checkpointMs: Number.POSITIVE_INFINITY,
    });
    this.checkTimeToLive(lease);
  }

  #checkSeconds(lease: string, what: string, seconds: number, round: (value: number) => number): void {
    const { earliestMs, latestMs } = this.#timerOf(lease);
    const secondsTo = (endMs: number): number => Math.max(0, round((endMs - this.#member.run.nowMs) / 1_000));
    const [min, max] = [secondsTo(earliestMs), secondsTo(latestMs)];
    if (seconds < min)
      fail(this.#member, "lease-ends-early", `${what} of lease ${lease}: expected at least ${min} s, got ${seconds} s`);
    if (seconds > max)
      fail(this.#member, "lease-ends-late", `${what} of lease ${lease}: expected at most ${max} s, got ${seconds} s`);
  }

  #timerOf(lease: string): Timer {
    return (
      this.#timers.get(lease) ?? fail(this.#member, "wrong-state", `lease ${lease} has a timer, but does not exist`)
    );
  }
}
