/*
 * Durations that depend on the content of a message, so the call bridge measures them: requests by type, and watch
 * responses. Source: etcd 3.7, metrics.
 */
import { isReadOnlyTxn, type Reply, type Request, type WatchReply } from "../../../core/index.ts";
import { type Family, histogram, powers, Tally, TallyTable } from "./exposition.ts";

const bounds = powers(0.001, 2, 14);
const sendLoop = "etcd_debugging_server_watch_send_loop";
/** Requests that are neither reads of keys nor commands in etcd's log. */
const unmeasured = /^(member|status|hashKv|moveLeader|downgrade|leaseTimeToLive|leaseLeases)/;

export class DurationFamilies {
  readonly #requests = new TallyTable(bounds, ["type", "success"]);
  /** Saves building the labels for each successful request. */
  readonly #successes = new Map<string, Tally>();
  readonly #events = new Tally(bounds);
  readonly #perEvent = new Tally(bounds);
  readonly #control = new Tally(bounds);
  readonly #progress = new Tally(bounds);

  /** As in etcd, a write counts as a success once Raft has taken it, even if it is refused or times out later. */
  noteRequest(request: Request, reply: Reply, seconds: number): void {
    const type = request.type === "txn" && isReadOnlyTxn(request) ? "readonlyTxn" : request.type;
    const isSuccess = reply.ok || (type !== "range" && type !== "readonlyTxn" && reply.refusal !== "proposalDropped");
    let tally = isSuccess ? this.#successes.get(type) : undefined;
    if (tally === undefined) {
      if (unmeasured.test(type)) return;
      tally = this.#requests.of(operationName(type), String(isSuccess));
      if (isSuccess) this.#successes.set(type, tally);
    }
    tally.observe(seconds);
  }

  noteWatchReply({ events, created, canceled, watchId }: WatchReply, seconds: number): void {
    if (events.length > 0) {
      this.#events.observe(seconds);
      this.#perEvent.observe(seconds / events.length);
    } else if (created || canceled || watchId < 0n) this.#control.observe(seconds);
    else this.#progress.observe(seconds);
  }

  get families(): readonly Family[] {
    return [
      this.#requests.family("etcd_server_request_duration_seconds", "Duration of requests, by type."),
      histogram(
        `${sendLoop}_watch_stream_duration_seconds`,
        "Duration of sending a response with events.",
        this.#events,
      ),
      histogram(
        `${sendLoop}_watch_stream_duration_per_event_seconds`,
        "Duration of sending one event.",
        this.#perEvent,
      ),
      histogram(
        `${sendLoop}_control_stream_duration_seconds`,
        "Duration of sending the answer to a watch request.",
        this.#control,
      ),
      histogram(
        `${sendLoop}_progress_duration_seconds`,
        "Duration of sending a periodic progress notice.",
        this.#progress,
      ),
    ];
  }
}

/** Returns etcd's name of an operation. */
export function operationName(operation: string): string {
  if (operation === "compact") return "Compaction";
  const name = `${operation.slice(0, 1).toUpperCase()}${operation.slice(1)}`;
  return /^(User|Role)/.test(name) ? `Auth${name}` : name;
}
