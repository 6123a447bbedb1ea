/*
 * Entry point for simulations without Raft: the state machine and the modules that serve clients from it. These
 * simulations take everything else from core/index.ts.
 */
export { type CommandRequest, encodeCommand } from "../apply/command.ts";
export { type Applied, StateMachine } from "../apply/state-machine.ts";
export { refusalOfCall, refusalOfKeepAlive, refusalOfShownKeys, refusalOfWatch } from "../auth/access.ts";
export type { AuthChange } from "../auth/change.ts";
export { anonymous, type Identity, memberItself } from "../auth/identity.ts";
export { revokeRetryMs } from "../lease/lessor.ts";
export { SnapshotInbox, SnapshotOutbox } from "../storage/snapshot.ts";
export { WatchHub } from "../watch/hub.ts";
export type { WatchReplyBody } from "../watch/replies.ts";
export { Applier } from "./applier.ts";
export { Outbox } from "./outbox.ts";
export { AuthRequestHandler } from "./requests/auth-request-handler.ts";
export { Authenticator } from "./requests/authentication.ts";
export { LeaseQueries } from "./requests/lease-queries.ts";
export { LongReads } from "./requests/long-reads.ts";
export { Quota } from "./requests/quota.ts";
export { refusalOfRequest } from "./requests/validate.ts";
