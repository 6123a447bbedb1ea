import { expect, test } from "vitest";
import { promiseOf } from "../../../chaos/drill/load/work-promises.ts";
import { Auth } from "../../../core/wire/gen/etcdserverpb/rpc_pb.ts";
import { atOnce, waitFor } from "../../../scenarios/run/work.ts";
import { withAuthentication } from "../../../scenarios/targets/etcd/exercise/authentication.ts";
import { Journal } from "../../../scenarios/targets/etcd/exercise/story/journal.ts";
import {
  CallFailed,
  Mismatch,
  Mismatches,
  Unsettled,
} from "../../../scenarios/targets/etcd/exercise/story/outcomes.ts";
import type { Story } from "../../../scenarios/targets/etcd/exercise/story/story.ts";

const failing = (error: Error) => waitFor((_done, fail) => fail(error));
const failure = new CallFailed("AuthDisable", "etcdserver: no leader");

/** A cluster that cannot disable authentication. */
const story = {
  stage: { members: () => [], journal: new Journal(() => 0) },
  eventually: (attempt: () => unknown) => attempt(),
  write: (method: unknown) => (method === Auth.method.authDisable ? failing(failure) : atOnce()),
} as unknown as Story;

const allowed = new Mismatch("allowed-without-right", "n2 accepted a put without a token");

test.each([allowed, new Mismatches([allowed])])("a wrong answer is reported although the clean-up fails", (wrong) =>
  expect(promiseOf(withAuthentication(story, () => failing(wrong)))).rejects.toBe(wrong),
);

test("a failed clean-up is reported if no answer was wrong", () =>
  expect(promiseOf(withAuthentication(story, () => failing(new Unsettled("slow", "no answer"))))).rejects.toBe(
    failure,
  ));
