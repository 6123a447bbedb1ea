/*
 * Describes changes of users and roles, for verdicts and reports.
 */

import { unreachable } from "../../core/index.ts";
import { quoteKey } from "../workloads/texts.ts";
import type { AuthOperation } from "./history.ts";

/** Describes a change of users, roles or authentication. */
export function authText(change: AuthOperation): string {
  switch (change.change) {
    case "enable":
      return "enable auth";
    case "addUser":
    case "changePassword":
      return `${change.change} ${change.user}`;
    case "addRole":
      return `addRole ${change.role}`;
    case "grantRole":
    case "revokeRole":
      return `${change.change} ${change.role} of ${change.user}`;
    case "grantRange":
      return `grantRange ${change.right} ${rangeText(change)} to ${change.role}`;
    case "revokeRange":
      return `revokeRange ${rangeText(change)} from ${change.role}`;
    default:
      return unreachable(change);
  }
}

const rangeText = ({ key, rangeEnd }: { readonly key: string; readonly rangeEnd?: string }): string =>
  rangeEnd === undefined ? quoteKey(key) : `[${quoteKey(key)}, ${quoteKey(rangeEnd)})`;
