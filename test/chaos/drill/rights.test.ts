import { expect, test } from "vitest";
import { CallFailed, Mismatch, Mismatches, Unsettled } from "../../../chaos/drill/exercise/outcomes.ts";
import { withAuthentication } from "../../../chaos/drill/exercise/rights.ts";
import type { Story } from "../../../chaos/drill/exercise/story.ts";
import { Auth } from "../../../core/wire/gen/etcdserverpb/rpc_pb.ts";

const failure = new CallFailed("AuthDisable", "etcdserver: no leader");

/** A cluster that cannot disable authentication. */
const story = {
  stage: { members: () => [] },
  eventually: (attempt: () => Promise<unknown>) => attempt(),
  write: async (method: unknown) => (method === Auth.method.authDisable ? Promise.reject(failure) : {}),
} as unknown as Story;

const allowed = new Mismatch("allowed-without-right", "n2 accepted a put without a token");

test.each([allowed, new Mismatches([allowed])])("a wrong answer is reported although the clean-up fails", (wrong) =>
  expect(withAuthentication(story, () => Promise.reject(wrong))).rejects.toBe(wrong),
);

test("a failed clean-up is reported if no answer was wrong", () =>
  expect(withAuthentication(story, () => Promise.reject(new Unsettled("slow", "no answer")))).rejects.toBe(failure));
