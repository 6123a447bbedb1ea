/*
 * Entry point for simulations without Raft: the state machine and the modules that serve clients from it. These
 * simulations take everything else from core/index.ts.
 */
export { type CommandRequest, encodeCommand } from "./apply/command.ts";
export { type Applied, StateMachine } from "./apply/state-machine.ts";
export { refusalOfCall, refusalOfKeepAlive, refusalOfShownKeys, refusalOfWatch } from "./auth/access.ts";
export type { AuthChange } from "./auth/change.ts";
export { anonymous, type Identity, memberItself } from "./auth/identity.ts";
export { revokeRetryMs } from "./lease/lessor.ts";
export { AnswerMemory, memoryOfOne, noCaller } from "./mvcc/answer-memory.ts";
export { Applier } from "./server/applier.ts";
export { Outbox } from "./server/outbox.ts";
export { AuthRequestHandler } from "./server/requests/auth-request-handler.ts";
export { Authenticator } from "./server/requests/authentication.ts";
export { LeaseQueries } from "./server/requests/lease-queries.ts";
export { LongReads } from "./server/requests/long-reads.ts";
export { Quota } from "./server/requests/quota.ts";
export { refusalOfRequest } from "./server/requests/validate.ts";
export { type BackgroundWork, hasWork, StepBudget } from "./step-budget.ts";
export { SnapshotInbox, SnapshotOutbox } from "./storage/snapshot.ts";
export { WatchHub } from "./watch/hub.ts";
export type { WatchReplyBody } from "./watch/replies.ts";
