/*
 * Reads what a repair needs from a damaged backend. LMDB can read a bucket whose pages are intact, even if it must not
 * touch the others.
 */
import { join } from "node:path";
import { type Backend, type Bucket, Membership, storedHistory } from "../../../core/index.ts";
import { LmdbBackend } from "../backend.ts";
import { DamagedBackend } from "../start-error.ts";
import { problemOfBackend } from "./check.ts";
import { openUnchecked } from "./lmdb-environment.ts";
import { newestContent } from "./replace-damaged.ts";

/** A part is undefined if the damage is in it. */
export interface IntactParts {
  readonly membership: Pick<Membership, "records" | "isRemoved"> | undefined;
  readonly applied: ReturnType<typeof storedHistory> | undefined;
}

/** @param directory has all contents of the backend */
export function intactParts(directory: string): IntactParts {
  const number = newestContent(directory);
  const content = join(directory, `db-${number}`);
  const ifIntact = <Value>(buckets: readonly Bucket[], read: (backend: Backend) => Value): Value | undefined => {
    if (problemOfBackend(content, buckets) !== undefined) return undefined;
    let backend: LmdbBackend | undefined;
    try {
      backend = new LmdbBackend(directory, number, openUnchecked(content, { readOnly: true }));
      return read(backend);
    } catch (error) {
      if (error instanceof DamagedBackend) return undefined;
      throw error;
    } finally {
      backend?.close();
    }
  };
  return {
    membership: ifIntact(["members", "membersRemoved", "cluster"], membershipOf),
    applied: ifIntact(["meta"], storedHistory),
  };
}

function membershipOf(backend: Backend): Membership {
  const membership = new Membership(backend);
  membership.reload();
  return membership;
}
