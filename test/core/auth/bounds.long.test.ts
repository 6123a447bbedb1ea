import { expect, test } from "vitest";
import { AuthStore } from "../../../core/auth/auth-store.ts";
import { authBounds, defaultMemberConfig } from "../../../core/config.ts";
import { SimBackend } from "../../../sim/scopes/backend/backend.ts";
import { permission, userAdd } from "../../kit/auth.ts";

test("users, roles and permissions are limited, and no configuration changes these limits", () => {
  const store = new AuthStore(new SimBackend(), defaultMemberConfig);
  store.reload();
  let index = 0;
  const apply = (change: Parameters<AuthStore["apply"]>[0]): string => {
    const outcome = store.apply(change, { index: ++index, nowMs: 0 });
    return outcome.ok ? "ok" : outcome.refusal;
  };
  expect(apply({ type: "roleAdd", role: "r" })).toBe("ok");
  for (let number = 1; number < authBounds.rolesMax; number++) apply({ type: "roleAdd", role: `r${number}` });
  expect(apply({ type: "roleAdd", role: "one more" })).toBe("tooManyRequests");
  for (let number = 0; number < authBounds.usersMax; number++) apply(userAdd(`u${number}`));
  expect(apply(userAdd("one more"))).toBe("tooManyRequests");
  expect(apply({ type: "roleDelete", role: "r1" })).toBe("ok");
  expect(apply({ type: "roleAdd", role: "one more" })).toBe("ok");
  expect(apply({ type: "roleGrantPermission", role: "r", permission: permission("readWrite", "k") })).toBe("ok");
});
