/*
 * A deleted user stays deleted when the member reads its backend again.
 */
import { expect } from "vitest";
import { change, userAdd } from "../../kit/auth.ts";
import { TestMachine } from "../../kit/member-kit.ts";

export function reproduce(): void {
  const member = new TestMachine();
  for (const name of ["deleted", "kept"]) member.answer(change(userAdd(name)));
  member.answer(change({ type: "userDelete", name: "deleted" }));
  member.machine.reload();
  expect(member.machine.auth.userNames).toEqual(["kept"]);
}
