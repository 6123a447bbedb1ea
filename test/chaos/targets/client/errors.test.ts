/*
 * Whose failure an error is, also after it has come from another thread.
 */

import { expect, test } from "vitest";
import { ClusterError } from "../../../../chaos/cluster/cluster-error.ts";
import type { CommandResult } from "../../../../chaos/targets/client/command-run.ts";
import { obstacleOf } from "../../../../chaos/targets/client/trial-runner.ts";
import { received, sendable } from "../../../../chaos/targets/client/virtual/threads.ts";
import { MisuseError, PlanError } from "../../../../scenarios/targets/client/misuse.ts";
import {
  CommandFailed,
  HostError,
  KeepsRunning,
  MembersFailed,
} from "../../../../scenarios/targets/client/run-errors.ts";

test.each([
  [new CommandFailed("instance 1 ended", "instance ended"), CommandFailed, true],
  [new MembersFailed("no quorum"), MembersFailed, true],
  [new MisuseError("no call"), MisuseError, true],
  [new PlanError("cannot be run"), PlanError, false],
  [new ClusterError("no member starts"), ClusterError, false],
  [new HostError("no memory"), HostError, false],
  [new RangeError("out of range"), HostError, false],
])("%s keeps its meaning between threads", (error, kind, getsVerdict) => {
  const result = { outcome: { error } } as CommandResult;
  const arrived = received(structuredClone(sendable(result)));
  expect(arrived.outcome).toEqual({ error: expect.any(kind) });
  expect([result, arrived].map((each) => obstacleOf(each) === undefined)).toEqual([getsVerdict, getsVerdict]);
});

test("an instance that keeps running has both of its messages in another thread", () => {
  const error = new KeepsRunning("did not end after healing", "kind", "did not end");
  const { outcome } = received(structuredClone(sendable({ outcome: { error } } as CommandResult)));
  expect(outcome).toEqual({ error: expect.any(KeepsRunning) });
  expect(outcome).toMatchObject({ error: { message: error.message, kind: "kind", withoutFaults: "did not end" } });
});
