/*
 * Tells the rules which steps of a member they can check by the state after the step.
 */
import { type Input, indexOfToken } from "../../../core/index.ts";
import type { SimMember } from "./host-world.ts";

/**
 * Returns the input of the next step if the member will handle it in that step, and do nothing else. Only then is the
 * state after the step the one in which the input was handled, so that a rule can check it.
 *
 * A member holds requests while it loads a snapshot, and it applies postponed entries after the input. A request with a
 * token waits until the member has applied the login.
 */
export function soleWorkOf(member: SimMember, inputs: readonly Input[]): Input | undefined {
  const input = inputs.length === 1 && !member.hasPostponed ? inputs[0] : undefined;
  if (input?.type !== "clientRequest" || input.credential?.type !== "token") return input;
  return (indexOfToken(input.credential.token) ?? 0) > member.appliedIndex ? undefined : input;
}
