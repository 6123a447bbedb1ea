/*
 * Enables and disables authentication on the healed cluster.
 */
import { Auth } from "../../../../core/wire/gen/etcdserverpb/rpc_pb.ts";
import { all, type Work } from "../../../run/work.ts";
import { hasRecentRules } from "./calls.ts";
import { expectHealthy } from "./monitoring.ts";
import { Mismatch, Mismatches, Unsettled } from "./story/outcomes.ts";
import { catchUp, earlyEndOf, retryMs, type Story, unless } from "./story/story.ts";

/** With TLS, a call without a token has the name of its certificate, which is no user. */
export const denied =
  /permission denied|user name (?:is empty|not found)|invalid auth token|revision of auth store is old|unknown method/;
const root = { name: "root", password: "root" };

/** Makes all further calls as root. A restart ends the token, so call it again then. */
export function* logInAsRoot(story: Story): Work {
  for (const member of story.stage.members()) {
    member.session.token = (yield* member.call(Auth.method.authenticate, root, { token: "" })).token;
  }
}

export function* enableAuthentication(story: Story): Work {
  yield* story.eventually(function* () {
    yield* unless(/already exists/, story.write(Auth.method.userAdd, root));
    yield* unless(/already exists/, story.write(Auth.method.roleAdd, { name: "root" }));
    yield* story.write(Auth.method.userGrantRole, { user: "root", role: "root" });
  }, retryMs);
  yield* story.eventually(function* () {
    // An earlier attempt may have enabled it.
    yield* unless(denied, story.write(Auth.method.authEnable, {}));
    yield* logInAsRoot(story);
  }, retryMs);
}

/** Runs the work with authentication enabled. */
export function* withAuthentication(story: Story, work: () => Work): Work {
  try {
    yield* enableAuthentication(story);
    yield* work();
    yield* expectHealthy(story);
  } catch (error) {
    story.stage.journal.close();
    const isWrongAnswer = error instanceof Mismatch || error instanceof Mismatches;
    // Report a wrong answer even if the clean-up fails, because the next attempt may not repeat that answer.
    const later = yield* earlyEndOf(disableAuthentication(story));
    if (later !== undefined && !(isWrongAnswer && later instanceof Unsettled)) throw later;
    throw error;
  }
  yield* disableAuthentication(story);
}

export function* disableAuthentication(story: Story): Work {
  yield* story.eventually(function* () {
    yield* unless(/authentication is not enabled/, logInAsRoot(story));
    yield* story.write(Auth.method.authDisable, {});
  }, retryMs);
  // A member demands a user until it has applied that change. From then on, it ignores the tokens that clients still send.
  if (yield* hasRecentRules(story)) yield* story.eventually(() => all(story.stage.members().map(catchUp)), retryMs);
  for (const member of story.stage.members()) member.session.token = "";
  yield* story.eventually(() => all(story.stage.members().map(catchUp)), retryMs);
}

/** Such tokens can expire between two calls of a story. */
export const hasShortTokens = ({ stage }: Story): boolean => stage.config.tokenTtlSeconds < 60;
