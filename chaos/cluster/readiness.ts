/*
 * Waits until the members of a temporary cluster serve, have a leader, or know their users. A linearizable read is the
 * proof: an isolated leader still calls itself leader for an election timeout, but it cannot confirm a read.
 */
import { setMaxListeners } from "node:events";
import { setTimeout as pause } from "node:timers/promises";
import { plainRange } from "../client/plain-range.ts";
import { AdminClient, CallError, within } from "./admin-client.ts";
import { ClusterError } from "./cluster-error.ts";
import type { ClusterSettings } from "./options.ts";
import type { TemporaryMembers } from "./temporary-members.ts";
import { requestsFor, type Users } from "./users.ts";

const read = { ...plainRange, key: Buffer.from("health"), countOnly: true };
const askEveryMs = 25;

export class Readiness {
  readonly #members: TemporaryMembers;
  readonly #client: AdminClient;
  readonly #timeoutMs: number;
  readonly #closing = new AbortController();

  constructor(members: TemporaryMembers, { users, timeoutMs }: ClusterSettings) {
    this.#members = members;
    this.#timeoutMs = timeoutMs;
    const user = users === undefined ? undefined : { name: "root", password: users.root.password };
    this.#client = new AdminClient({ ...members.certificates, user });
    setMaxListeners(0, this.#closing.signal);
  }

  /** Fails immediately when one of these members ends. */
  async serving(awaited = this.#members.names): Promise<void> {
    await this.#wait("a member does not serve", (signal) =>
      Promise.all(
        awaited.map((name) =>
          this.#client.call(read, {
            endpoints: [this.#members.addressOf(name).clientUrl],
            signal,
            onRetry: () => this.#checkAlive(name),
          }),
        ),
      ),
    );
  }

  /** Asks each member separately, so that a paused member does not delay the answer. */
  leader(): Promise<string> {
    return this.#wait("the cluster has no leader", (signal) =>
      Promise.race(this.#members.names.map((name) => this.#untilLeader(name, signal))),
    );
  }

  async createUsers(users: Users): Promise<void> {
    const endpoints = this.#members.addresses.map(({ clientUrl }) => clientUrl);
    await this.#wait("the users cannot be created", async (signal) => {
      for (const request of requestsFor(users)) {
        await this.#client.call(request, { endpoints, signal }).catch((error: unknown) => {
          // The cluster is new, so an earlier attempt created this user or role.
          if (!(error instanceof CallError && error.reason.endsWith("already exists"))) throw error;
        });
      }
    });
    // After its read, each member has applied the last request.
    await this.serving();
  }

  checkOpen(): void {
    if (this.#closing.signal.aborted) throw new ClusterError("the cluster is closed; start a new one");
  }

  /** Ends all waits. */
  close(): void {
    this.#closing.abort();
    this.#client.close();
  }

  async #untilLeader(name: string, signal: AbortSignal): Promise<string> {
    const retrying = { endpoints: [this.#members.addressOf(name).clientUrl], signal };
    const leads = async (): Promise<boolean> => {
      const { leaderId, header } = await this.#client.call({ type: "status" }, retrying);
      return leaderId === header.memberId;
    };
    for (; ; await pause(askEveryMs)) {
      if (!(await leads())) continue;
      await this.#client.call(read, retrying);
      if (await leads()) return name;
    }
  }

  #checkAlive(name: string): void {
    if (this.#members.stateOf(name) !== "down") return;
    throw this.#members.failure(`member ${name} ended: ${this.#members.crashReason(name) ?? "its log is empty"}`);
  }

  #wait<Result>(problem: string, work: (signal: AbortSignal) => Promise<Result>): Promise<Result> {
    return within({ timeoutMs: this.#timeoutMs, signal: this.#closing.signal }, (signal) =>
      work(signal).catch((error: unknown) => {
        this.checkOpen();
        if (!(error instanceof CallError)) throw error;
        if (signal.aborted) throw this.#members.failure(`${problem} after ${this.#timeoutMs} ms (${error.message})`);
        const remedy = /user|permission|auth/.test(error.reason)
          ? "; give the password of root in the option users"
          : "";
        throw this.#members.failure(`a member refuses requests: ${error.message}${remedy}`);
      }),
    );
  }
}
