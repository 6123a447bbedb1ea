/*
 * A member from its start to its end, for `faultline etcd` and for a member inside another program. It installs no
 * signal handlers and never ends the process.
 */
import type { MemberId, MemberRecord } from "../../core/index.ts";
import { nativeLibraryProblem } from "../../reports/host/native-library.ts";
import type { Environment } from "./flags/flag-sources.ts";
import type { MemberFlags } from "./flags/flags.ts";
import type { Log } from "./log/log.ts";
import { ClientAddresses } from "./ports/client-addresses.ts";
import { descriptorLimit, descriptorProblem } from "./ports/file-descriptors.ts";
import type { MemberProcess } from "./process.ts";
import { StartError } from "./start-error.ts";

export interface MemberSetup {
  readonly flags: MemberFlags;
  readonly log: Log;
  /** The variables of the service manager. They are empty inside another program, which notifies systemd itself. */
  readonly environment: Environment;
  /** Called once, after the member's code is loaded and before its data is read. */
  readonly onLoaded?: () => void;
}

const restartLoopMs = 10_000;

export class RunningMember {
  readonly flags: MemberFlags;
  /** Resolves with the exit code when everything is closed. Rejects if a restart fails. */
  readonly ended: Promise<number>;
  #current: MemberProcess;
  #stopReason: string | undefined;
  readonly #stopping = new AbortController();
  #hasEnded = false;

  /** @throws StartError, BackendError or LogError if the member cannot start; everything it opened is closed then */
  static async start(setup: MemberSetup): Promise<RunningMember> {
    return new RunningMember(setup, await startIncarnation(setup, { onLoaded: setup.onLoaded }));
  }

  private constructor(setup: MemberSetup, first: MemberProcess) {
    this.flags = setup.flags;
    this.#current = first;
    this.ended = this.#run(setup).finally(() => {
      this.#hasEnded = true;
    });
  }

  get state(): "starting" | "serving" | "ended" {
    return this.#hasEnded ? "ended" : this.#current.isServing ? "serving" : "starting";
  }

  get memberId(): MemberId {
    return this.#current.core.raft.id;
  }

  /** The member list as far as this member has applied it. */
  get members(): readonly MemberRecord[] {
    return this.#current.core.members;
  }

  /** Begins an orderly shutdown. @param reason for the log, for example the name of a signal */
  stop(reason: string): void {
    this.#stopReason ??= reason;
    this.#stopping.abort();
    this.#current.stop(reason);
  }

  /**
   * Starts the member again if it asks for it, or has found damage. A second request within a short time means that
   * another process uses the same id.
   */
  async #run(setup: MemberSetup): Promise<number> {
    let restartedMs = Number.NEGATIVE_INFINITY;
    for (;;) {
      const end = await this.#current.ended;
      if (typeof end === "number") return end;
      if (this.#stopReason !== undefined) return 0;
      if (end === "again" && performance.now() - restartedMs < restartLoopMs) {
        throw new StartError(
          "cannot start",
          "other members repeatedly report a later incarnation of this member: another process runs with the same id",
        );
      }
      if (end === "again") restartedMs = performance.now();
      const { signal } = this.#stopping;
      try {
        this.#current = await startIncarnation(setup, { signal });
      } catch (error) {
        if (signal.aborted && error === signal.reason) return 0;
        throw error;
      }
      if (this.#stopReason !== undefined) this.#current.stop(this.#stopReason);
    }
  }
}

/**
 * Binds the addresses for clients, then loads and starts the member. Clients can connect from the first moment, and
 * their calls wait until the member serves.
 */
async function startIncarnation(
  { flags, log, environment }: MemberSetup,
  { onLoaded, signal }: { readonly onLoaded?: (() => void) | undefined; readonly signal?: AbortSignal },
): Promise<MemberProcess> {
  const tooFew = descriptorProblem(descriptorLimit());
  if (tooFew !== undefined) throw new StartError("cannot start", tooFew);
  const clientAddresses = await ClientAddresses.open(flags, log).catch((error: Error) => {
    throw new StartError("listen failed", error.message);
  });
  try {
    const { startMemberProcess } = await import("./start.ts").catch((error: unknown) => {
      const problem = nativeLibraryProblem(error);
      throw problem === undefined ? error : new StartError("cannot start", problem);
    });
    onLoaded?.();
    return await startMemberProcess(flags, log, clientAddresses, environment, signal);
  } catch (error) {
    clientAddresses.close();
    throw error;
  }
}
