/*
 * Cancels the watches whose user has lost the right to read their keys: after a change of users or roles, and when
 * authentication is enabled. etcd checks a watch only when it is created, so a deleted user keeps receiving new values.
 *
 * A watch also ends with the password of its token. Otherwise a member that learns of the changes from a snapshot would
 * take a new user of the same name for the deleted one. The age of a token does not matter, because watches last longer.
 */
import type { AuthStore } from "../../auth/auth-store.ts";
import type { Credential, Identity } from "../../auth/identity.ts";
import { passwordStampOf } from "../../auth/record.ts";
import { allRights, type UserRights } from "../../auth/rights.ts";
import { reached } from "../../coverage/reached.ts";
import type { StreamId } from "../../ids.ts";
import type { WatchHub } from "../../watch/hub.ts";
import type { Authenticator } from "./authentication.ts";
import { reasonOf } from "./cancel-reason.ts";
import type { Streams } from "./streams.ts";

interface WatchRightsOptions {
  readonly auth: AuthStore;
  readonly authenticator: Authenticator;
  readonly hub: WatchHub;
  readonly streams: Streams;
}

export class WatchRights {
  readonly #options: WatchRightsOptions;
  /** For streams with a simple token: a credential of the same user and password that does not expire. */
  readonly #logins = new Map<StreamId, Credential>();
  #reviewedVersion: number;

  constructor(options: WatchRightsOptions) {
    this.#options = options;
    this.#reviewedVersion = options.auth.version;
  }

  /** A watch of this caller was accepted while authentication is enabled. */
  accepted(streamId: StreamId, identity: Identity): void {
    const { auth, streams } = this.#options;
    const user = identity.type === "user" ? auth.user(identity.name) : undefined;
    if (user === undefined || streams.credentialOf(streamId)?.type !== "token") return;
    const passwordStamp = passwordStampOf(user);
    this.#logins.set(streamId, { type: "signed", user: user.name, authRevision: auth.revision, passwordStamp });
  }

  closed(streamId: StreamId): void {
    this.#logins.delete(streamId);
  }

  /** Call it after each entry and each snapshot, before the hub sends events. It does nothing unless rights have changed. */
  review(nowMs: number): void {
    const { auth, hub, streams } = this.#options;
    if (auth.version === this.#reviewedVersion) return;
    this.#reviewedVersion = auth.version;
    if (!auth.enabled) return;
    for (const streamId of streams.ids) {
      if (streams.kindOf(streamId) !== "watch") continue;
      const rights = this.#rightsOf(streamId, nowMs);
      if (rights === allRights) continue;
      for (const { watchId, range } of hub.liveWatchesOf(streamId)) {
        if ((range.singleKey ? rights?.read.coversKey(range.from) : rights?.read.covers(range)) === true) continue;
        reached("auth/watch-lost-its-right");
        hub.cancel(streamId, watchId, reasonOf("permissionDenied"));
      }
    }
  }

  #rightsOf(streamId: StreamId, nowMs: number): UserRights | undefined {
    const { auth, authenticator, streams } = this.#options;
    const caller = authenticator.identify(this.#logins.get(streamId) ?? streams.credentialOf(streamId), nowMs);
    if (caller.type !== "known" || caller.identity.type === "anonymous") return undefined;
    return caller.identity.type === "member" ? allRights : auth.rightsOf(caller.identity.name);
  }
}
