/*
 * Asks a binary which flags it has for the settings of a planned member.
 */

import type { PlannedMember } from "../../scenarios/plan/plan.ts";
import { askForSettings, type MemberSettings, showsKnownFlag } from "../../scenarios/targets/etcd/member-settings.ts";
import { askVersion, type MemberProgram } from "./member-program.ts";

/** The flags for the settings and the further flags of a planned member, and what its program lacks. */
export async function settingsOf(
  program: MemberProgram,
  member: Pick<PlannedMember, "config" | "flags">,
): Promise<MemberSettings> {
  const asking = askForSettings(member, program.isOwn);
  let step = asking.next();
  while (step.done !== true) step = asking.next(await hasFlag(program, step.value));
  return step.value;
}

/** By program and name of the flag. */
const answers = new Map<string, Promise<boolean>>();

/**
 * A flag with a wrong value counts as known, and so does every flag of a program that is no etcd. The member then fails
 * at its start, with its own message.
 */
function hasFlag(program: MemberProgram, given: string): Promise<boolean> {
  const key = JSON.stringify([program.command(), given.split("=")[0]]);
  const answer = answers.get(key) ?? askVersion(program, given).then(({ stderr }) => showsKnownFlag(stderr));
  answers.set(key, answer);
  return answer;
}
