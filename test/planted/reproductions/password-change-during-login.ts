/*
 * A password changes after a login has checked it and before the entry of that login is applied. The login is refused.
 */
import { expect } from "vitest";
import { as, change, usersAndRoles } from "../../kit/auth.ts";
import { TestMachine } from "../../kit/member-kit.ts";

export function reproduce(): void {
  const member = new TestMachine();
  for (const each of usersAndRoles({ u: [] })) member.answer(change(each));
  const checkedRevision = member.machine.auth.revision;
  const newPassword = change({ type: "userChangePassword", name: "u", passwordHash: "another" });
  expect(member.refusal(newPassword, as("root", checkedRevision))).toBeUndefined();
  const login = change({ type: "authenticate", name: "u", tokenPrefix: "prefix", checkedRevision });
  expect(member.refusal(login)).toBe("authOldRevision");
}
