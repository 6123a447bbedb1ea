/*
 * Finds the steps in which a member handles one input and does nothing else.
 */
import { type Input, indexOfToken } from "../../../../core/index.ts";
import type { SimMember } from "./host-world.ts";

/**
 * Returns the input of the next step if the member will handle it in that step, and do nothing else. Only then can a
 * rule check the outputs against the member's state after the step.
 *
 * A member holds requests while it loads a snapshot, and it applies postponed entries after the input. A request with a
 * token waits until the member has applied the login.
 */
export function soleWorkOf(member: SimMember, inputs: readonly Input[]): Input | undefined {
  const input = inputs.length === 1 && !member.hasPostponed ? inputs[0] : undefined;
  if (input?.type !== "clientRequest" || input.credential?.type !== "token") return input;
  return (indexOfToken(input.credential.token) ?? 0) > member.appliedIndex ? undefined : input;
}
