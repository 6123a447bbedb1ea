/*
 * The interceptors that each call passes between a port and its implementation:
 *
 *     StartGate            holds calls until the member has published itself
 *     TokenChecker         verifies signed tokens (only if tokens are signed)
 *     AdminAuthorization   restricts maintenance calls to administrators
 *     CallMeter            measures and counts calls
 *     MessageSizeLimit     refuses messages that are too large
 *     CallRouter           passes the call to a local service (services/) or to the core
 */
import type { ClusterId, Member, MemberConfig, MemberId } from "../../core/index.ts";
import type { LmdbBackend } from "./backend.ts";
import { AdminAuthorization } from "./calls/admin-authorization.ts";
import { type CallBridge, statusOf } from "./calls/call-bridge.ts";
import { CallRouter } from "./calls/call-router.ts";
import { MessageSizeLimit } from "./calls/message-size-limit.ts";
import { type SignedTokens, TokenChecker } from "./calls/signed-tokens.ts";
import { StartGate } from "./calls/start-gate.ts";
import type { MemberFlags } from "./flags/flags.ts";
import { grpcOverheadBytes } from "./grpc/transport.ts";
import type { Log } from "./log/log.ts";
import { CallMeter } from "./metrics/call-meter.ts";
import type { Metrics } from "./metrics/metrics.ts";
import { slowCalls } from "./metrics/slow-calls.ts";
import { electionService } from "./services/election.ts";
import { lockService } from "./services/lock.ts";
import { maintenanceService } from "./services/maintenance.ts";
import { rangeStreamService } from "./services/range-stream.ts";

/** Maximum size of a message: the largest request and its surroundings. */
export const messageBytesMaxOf = ({ requestBytesMax }: Pick<MemberConfig, "requestBytesMax">): number =>
  requestBytesMax + grpcOverheadBytes;

/** @returns `target`: the first interceptor, which all ports call */
export function interceptorChain(options: {
  readonly callBridge: CallBridge;
  readonly member: Member;
  readonly identity: { readonly memberId: MemberId; readonly clusterId: ClusterId };
  readonly backend: LmdbBackend;
  readonly commitNow: () => void;
  readonly flags: Pick<MemberFlags, "config" | "warnUnaryMs">;
  readonly metrics: Metrics;
  /** undefined: tokens are simple, and the core verifies them. */
  readonly tokens: SignedTokens | undefined;
  readonly log: Log;
  readonly nowMs: () => number;
}): { readonly calls: CallMeter; readonly target: StartGate } {
  const { callBridge, member, identity, backend, commitNow, flags, metrics, tokens, log, nowMs } = options;
  const programs = new Map([
    rangeStreamService(callBridge, member),
    ...lockService(callBridge),
    ...electionService(callBridge),
    ...maintenanceService({ target: callBridge, member, ...identity, backend, commitNow, metrics }),
  ]);
  const calls = new CallMeter(
    new MessageSizeLimit(new CallRouter(callBridge, programs), messageBytesMaxOf(flags.config)),
    slowCalls({ warnAboveMs: flags.warnUnaryMs, log, observe: metrics.noteHandled }),
  );
  const guarded = new AdminAuthorization(
    calls,
    ({ credential }) => {
      const refusal = member.refusalOfOperator(credential, nowMs());
      return refusal === undefined ? undefined : statusOf(refusal);
    },
    () => member.authVersion,
  );
  return { calls, target: new StartGate(tokens === undefined ? guarded : new TokenChecker(guarded, tokens)) };
}
