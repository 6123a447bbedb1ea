/*
 * The steps of a sequence. They are plain data, so that a failing sequence can be shrunk and printed. Values that are
 * known only during the run, such as revisions and lease ids, are references.
 */
import type { Plain } from "./messages.ts";

export type Step =
  | {
      readonly do: "call";
      /** A method of any of etcd's services. */
      readonly method: string;
      readonly request: Plain;
      /** Uses the latest token of that user; absent: no token. `nonsense` uses an invalid token. */
      readonly as?: string;
    }
  /** Opens a keep-alive stream, sends one request for each lease, half-closes it and waits for its end. */
  | { readonly do: "keepAlive"; readonly leases: readonly Plain[]; readonly as?: string }
  /** Creates a watch on the stream with that number; opens the stream if needed. */
  | { readonly do: "watch"; readonly stream: number; readonly request: Plain; readonly as?: string }
  | { readonly do: "cancelWatch"; readonly stream: number; readonly watchId: number }
  /** Requests progress after all watches of the stream have caught up. */
  | { readonly do: "progress"; readonly stream: number }
  /** A lock or campaign, which may have to wait. */
  | {
      readonly do: "queue";
      readonly method: "Lock" | "Campaign";
      readonly label: string;
      readonly name: string;
      readonly lease: number;
      readonly value?: string;
    }
  /** Observes an election until the first answer. */
  | { readonly do: "observe"; readonly name: string }
  /** Reads a snapshot of the backend and checks that it is complete. */
  | { readonly do: "snapshot" }
  /** Cancels that lock or campaign. */
  | { readonly do: "giveUp"; readonly label: string }
  /** Time passes. */
  | { readonly do: "pass"; readonly ms: number };

/** Number of a stream for a single watch, which is closed after the answer. */
export const alone = -1;

/** Sent as a token even while authentication is disabled. */
export const stray = "stray";

/** Shrinking removes whole groups. */
export type Sequence = readonly (readonly Step[])[];

/** The result of one step on one target. Two targets agree if all fields are equal. */
export interface Seen {
  /** Number and name of the step. */
  readonly step: string;
  readonly outcome: Plain;
}

/** The results of a whole sequence on one target. */
export type Transcript = readonly Seen[];
