/*
 * A user has a permission for a range and another for one key inside it. The user may write the keys after that key.
 */
import { expect } from "vitest";
import { as, change, permission, usersAndRoles } from "../../kit/auth.ts";
import { TestMachine } from "../../kit/member-kit.ts";
import { putOf } from "../../kit/requests.ts";

export function reproduce(): void {
  const member = new TestMachine();
  const granted = [permission("readWrite", "a", "z"), permission("write", "c")];
  for (const each of usersAndRoles({ u: granted })) member.answer(change(each));
  expect(member.refusal(putOf("k"), as("u", member.machine.auth.revision))).toBeUndefined();
}
