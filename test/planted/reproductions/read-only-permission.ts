/*
 * A user with a read-only permission for a key cannot write that key.
 */
import { expect } from "vitest";
import { as, change, permission, usersAndRoles } from "../../kit/auth.ts";
import { TestMachine } from "../../kit/member-kit.ts";
import { putOf } from "../../kit/requests.ts";

export function reproduce(): void {
  const member = new TestMachine();
  const permissions = [permission("read", "a"), permission("readWrite", "b")];
  for (const each of usersAndRoles({ u: permissions })) member.answer(change(each));
  const user = as("u", member.machine.auth.revision);
  expect(member.refusal(putOf("a"), user)).toBe("permissionDenied");
  expect(member.refusal(putOf("b"), user)).toBeUndefined();
}
