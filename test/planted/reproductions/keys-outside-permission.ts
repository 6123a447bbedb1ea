/*
 * Neither a nested transaction nor the range of a watch gives access to keys outside the permissions of a user.
 */
import { expect } from "vitest";
import { refusalOfWatch } from "../../../core/auth/access.ts";
import { as, change, keyRange, permission, usersAndRoles } from "../../kit/auth.ts";
import { TestMachine } from "../../kit/member-kit.ts";
import { putOf, txnOf } from "../../kit/requests.ts";

export function reproduce(): void {
  const member = new TestMachine();
  for (const each of usersAndRoles({ u: [permission("readWrite", "a", "c")] })) member.answer(change(each));
  const { auth } = member.machine;
  const user = as("u", auth.revision);
  const nestedPut = (key: string) => txnOf({ success: [txnOf({ success: [putOf(key)] })] });
  expect(member.refusal(nestedPut("b"), user)).toBeUndefined();
  expect(member.refusal(nestedPut("x"), user)).toBe("permissionDenied");
  expect(refusalOfWatch(auth, user, keyRange("a", "c"))).toBeUndefined();
  expect(refusalOfWatch(auth, user, keyRange("a", "z"))).toBe("permissionDenied");
}
