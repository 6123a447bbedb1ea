/*
 * A snapshot replaces a member's users and roles. Cached permissions and tokens must become invalid: permissions may
 * have been revoked, and passwords changed.
 */
import { expect } from "vitest";
import { AuthStore } from "../../../core/auth/auth-store.ts";
import type { AuthChange } from "../../../core/auth/change.ts";
import { defaultMemberConfig } from "../../../core/config.ts";
import { SimBackend } from "../../../sim/scopes/backend/backend.ts";
import { permission, usersAndRoles } from "../../kit/auth.ts";

export function reproduce(): void {
  const backend = new SimBackend();
  const [behind, ahead] = [new AuthStore(backend, defaultMemberConfig), new AuthStore(backend, defaultMemberConfig)];
  behind.reload();
  let index = 0;
  const apply = (store: AuthStore, change: AuthChange): string | undefined => {
    index += 1;
    const outcome = store.apply(change, { index, nowMs: 0 });
    if (!outcome.ok) throw new Error(`refused: ${outcome.refusal}`);
    return outcome.answer.type === "authenticate" ? outcome.answer.token : undefined;
  };
  for (const each of usersAndRoles({ u: [permission("readWrite", "k")] })) apply(behind, each);
  const checkedRevision = behind.revision;
  const token = apply(behind, { type: "authenticate", name: "u", tokenPrefix: "prefix", checkedRevision }) ?? "";
  expect(behind.tokens.use(token, 0)).toBe("u");
  expect(behind.rightsOf("u")?.write.coversKey("k")).toBe(true);
  // The other members continue without it, and their state is installed here.
  ahead.reload();
  apply(ahead, { type: "userChangePassword", name: "u", passwordHash: "another" });
  apply(ahead, { type: "userRevokeRole", name: "u", role: "u" });
  behind.reload();
  expect(behind.tokens.use(token, 0)).toBeUndefined();
  expect(behind.rightsOf("u")?.write.coversKey("k")).toBe(false);
}
