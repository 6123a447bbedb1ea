/*
 * Whether this machine supports network namespaces. If not, or if tools are missing, their tests are skipped with the
 * reason.
 */

import { programNamed } from "../../../../chaos/cluster/programs.ts";
import { findNamespaceEntry } from "../../../../chaos/drill/machine/enter-namespaces.ts";

export const entry = await findNamespaceEntry();

const absent = ["nft", "tc"].filter((program) => programNamed(program) === undefined);

/** The reason to skip tests; undefined if there is none. */
export const whyNoNamespaces: string | undefined =
  "problem" in entry
    ? entry.problem
    : absent.length > 0
      ? `${absent.join(", ")} not installed (nftables, iproute2)`
      : undefined;

/** The prefix of a command that runs in new namespaces. */
export const unshared = (): readonly string[] => ("problem" in entry ? [] : ["unshare", ...entry.flags]);
