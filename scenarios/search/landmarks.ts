/*
 * What the nodes of a run have reached, and when: forms of log lines, assertions, steps of files, and functions.
 * Their names are the same in other runs and after an edit of the server, so a search can count which of them are rare.
 */

/** A line of the log or an assertion, a change of a file, and a function at which a goroutine can stall. */
export const landmarkKinds = ["line", "file", "site"] as const;

/** The moment at which a node has reached something. */
export interface Landmark {
  readonly kind: (typeof landmarkKinds)[number];
  readonly name: string;
  readonly member: string;
  /** The time of the history. */
  readonly atMs: number;
  /** Set for the kind "site". */
  readonly site?: number;
  /** Set for the kind "file": how many moments `hostCalled` its millisecond has had, including this change. */
  readonly call?: number;
}

/** A second and a third time at the same node count as landmarks of their own, because they meet what the first has left. */
const timesMax = 3;

/** Collects the landmarks of one node in one run. */
export class Landmarks {
  readonly all: Landmark[] = [];
  readonly #times = new Map<string, number>();

  /** False if the node has reached it so often that `note` would ignore it. */
  isOpen(name: string): boolean {
    return (this.#times.get(name) ?? 0) < timesMax;
  }

  note(landmark: Landmark): void {
    if (!this.isOpen(landmark.name)) return;
    const times = 1 + (this.#times.get(landmark.name) ?? 0);
    this.#times.set(landmark.name, times);
    this.all.push(times === 1 ? landmark : { ...landmark, name: `${landmark.name} (${times})` });
  }
}

/** The name without the suffix of a repeated occurrence, such as " (2)". */
export const firstNameOf = ({ name }: Landmark): string => name.replace(/ \(\d\)$/, "");

/** Names with a digit differ from run to run, and so do some without: a random suffix is long, or has capitals. */
export const formOfPath = (path: string): string => path.replace(/[a-z]*[\dA-Z][^/.]*|[a-z]{12,}/g, "N");
