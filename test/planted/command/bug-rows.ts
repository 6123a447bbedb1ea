/*
 * The rows of `faultline list bugs`.
 */
import type { Row } from "../../../sim/cli/list-command.ts";
import { readBugs, readMemberBugs } from "./planted-bugs.ts";

/** The note of a row is the test that shows its bug. */
export function bugRows(): Row[] {
  const ofCore = readBugs().map(({ name, description: meaning, reproduction: witness }): Row => {
    return { name, meaning, ...(witness === undefined ? {} : { note: witness, more: { witness } }) };
  });
  const ofMember = readMemberBugs().map(({ name, description: meaning }): Row => {
    return { name, meaning, note: "bugs --by drills", more: { of: "drills" } };
  });
  return [...ofCore, ...ofMember];
}
