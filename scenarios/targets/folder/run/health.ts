/*
 * Runs the health checks of containers. Docker does nothing about an unhealthy container, so they run only while the
 * start or the checks wait for them. An outage therefore has none.
 * Source: HEALTHCHECK in the reference of Dockerfiles.
 */

import { assert } from "../../../../core/index.ts";
import { printable } from "../../../history/logs/identity.ts";
import { statusText } from "../../../run/exit.ts";
import { shortened } from "../../../run/logs/crash-log.ts";
import { launch, sleep, type Work } from "../../../run/work.ts";
import type { HealthCheck } from "../container.ts";
import { type EndedCommand, runCommand } from "./command.ts";
import { excerptOf } from "./complaints.ts";
import type { FolderWorld } from "./port.ts";
import { pauseMsMax, type Unhealthy } from "./service-ends.ts";

type HealthWorld = Pick<FolderWorld, "nowMs" | "later" | "startHealthCheck">;

/** The attempts of one health check, until the first one passes. */
export class HealthWatch {
  readonly name: string;
  isHealthy = false;
  isProbing = false;
  /** Defined while Docker would call the container unhealthy. */
  problem: Unhealthy | undefined;
  #isOver = false;

  /** @param isNew the container has just started, so the first attempt waits for one interval */
  constructor(name: string, check: HealthCheck, world: HealthWorld, { isNew }: { readonly isNew: boolean }) {
    this.name = name;
    launch(this.#attempts(name, check, world, isNew));
  }

  /** Starts no further attempt. */
  end(): void {
    this.#isOver = true;
  }

  *#attempts(name: string, check: HealthCheck, world: HealthWorld, isNew: boolean): Work {
    const { nowMs, later, startHealthCheck: start } = world;
    assert(start !== undefined, "only a world with health checks runs containers");
    const startedMs = nowMs() + check.startPeriodMs;
    let failures = 0;
    // The attempts on an unhealthy container are costly, and rarely pass.
    const pauseMs = (): number =>
      nowMs() < startedMs
        ? check.startIntervalMs
        : Math.max(check.intervalMs, Math.min(pauseMsMax, check.intervalMs * 2 ** (failures - check.retries)));
    for (yield* sleep(later, isNew ? pauseMs() : 0); !this.#isOver; yield* sleep(later, pauseMs())) {
      const counts = nowMs() >= startedMs;
      this.isProbing = true;
      const attempt = yield* runCommand(name, check.timeoutMs, { ...world, start });
      this.isProbing = false;
      this.isHealthy = attempt.ending.type === "passed";
      failures = this.isHealthy ? 0 : failures + Number(counts && attempt.ending.type !== "killed");
      const isUnhealthy = failures >= Math.max(1, check.retries);
      this.problem = isUnhealthy ? { unhealthy: name, outcome: outcomeOf(attempt, check) } : undefined;
      if (this.isHealthy) return;
    }
  }
}

function outcomeOf({ ending, lines }: EndedCommand, { timeoutMs }: HealthCheck): string {
  const output = printable(shortened(excerptOf(lines).slice(-3).join(" ").trim()));
  const how =
    ending.type === "failed" ? `fails with ${statusText(ending.status)}` : `does not end within ${timeoutMs} ms`;
  return output === "" ? `${how}, and prints nothing` : `${how}: ${output}`;
}
