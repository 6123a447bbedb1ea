/*
 * A change of password invalidates the tokens of that user.
 */
import { expect } from "vitest";
import { change, userAdd } from "../../kit/auth.ts";
import { TestMachine } from "../../kit/member-kit.ts";

export function reproduce(): void {
  const member = new TestMachine();
  const { tokens } = member.machine.auth;
  member.answer(change(userAdd("u")));
  tokens.assign("prefix.1", "u", 0);
  expect(tokens.use("prefix.1", 0)).toBe("u");
  member.answer(change({ type: "userChangePassword", name: "u", passwordHash: "another" }));
  expect(tokens.use("prefix.1", 0)).toBeUndefined();
}
