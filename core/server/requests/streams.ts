/*
 * Open client streams: their kind and credential, and whether the client wants the stream ended while this member has
 * no leader.
 */
import type { Credential } from "../../auth/identity.ts";
import type { MemberConfig } from "../../config.ts";
import type { StreamId } from "../../ids.ts";
import type { StreamKind } from "../../input.ts";

interface OpenStream {
  readonly kind: StreamKind;
  readonly requireLeader: boolean;
  readonly credential?: Credential | undefined;
}

/** The member checks for a leader once per election timeout. After this many checks without one it ends the streams. */
const leaderlessChecksMax = 3;

export class Streams {
  readonly #config: MemberConfig;
  readonly #open = new Map<StreamId, OpenStream>();
  #ticks = 0;
  #leaderlessChecks = 0;

  constructor(config: MemberConfig) {
    this.#config = config;
  }

  /** Returns false when `streamsMax` streams are open. */
  open(streamId: StreamId, stream: OpenStream): boolean {
    if (this.#open.size >= this.#config.streamsMax) return false;
    this.#open.set(streamId, stream);
    return true;
  }

  close(streamId: StreamId): StreamKind | undefined {
    const stream = this.#open.get(streamId);
    this.#open.delete(streamId);
    return stream?.kind;
  }

  /** In the order in which they were opened. */
  get ids(): Iterable<StreamId> {
    return this.#open.keys();
  }

  kindOf(streamId: StreamId): StreamKind | undefined {
    return this.#open.get(streamId)?.kind;
  }

  credentialOf(streamId: StreamId): Credential | undefined {
    return this.#open.get(streamId)?.credential;
  }

  /** Returns the streams that the caller must end, because the last three checks found no leader. */
  tick(hasLeader: boolean): readonly StreamId[] {
    this.#ticks += 1;
    if (this.#ticks % this.#config.electionTicks !== 0) return none;
    this.#leaderlessChecks = hasLeader ? 0 : this.#leaderlessChecks + 1;
    if (this.#leaderlessChecks < leaderlessChecksMax) return none;
    const ended: StreamId[] = [];
    for (const [streamId, stream] of this.#open) {
      if (stream.requireLeader) ended.push(streamId);
    }
    return ended;
  }
}

const none: readonly StreamId[] = [];
