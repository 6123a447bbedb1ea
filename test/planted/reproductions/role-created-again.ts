/*
 * A role is deleted and created again. Its previous user has no access, and an earlier identity stays outdated after a
 * restart.
 */
import { expect } from "vitest";
import { as, change, permission, usersAndRoles } from "../../kit/auth.ts";
import { TestMachine } from "../../kit/member-kit.ts";
import { putOf } from "../../kit/requests.ts";

export function reproduce(): void {
  const member = new TestMachine();
  const granted = permission("readWrite", "k");
  for (const each of usersAndRoles({ u: [granted] })) member.answer(change(each));
  const { auth } = member.machine;
  const [root, earlier] = [as("root", auth.revision), as("u", auth.revision)];
  expect(member.refusal(change({ type: "roleDelete", role: "u" }), root)).toBeUndefined();
  member.do(change({ type: "roleAdd", role: "u" }), 0, root);
  member.do(change({ type: "roleGrantPermission", role: "u", permission: granted }), 0, root);
  member.machine.reload();
  expect(member.refusal(putOf("k"), as("u", auth.revision))).toBe("permissionDenied");
  expect(member.refusal(putOf("k"), earlier)).toBe("authOldRevision");
}
