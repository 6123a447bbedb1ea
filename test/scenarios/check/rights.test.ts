/*
 * Histories of users and roles that the check of rights must accept, or must reject.
 */
import { describe, expect, test } from "vitest";
import { isCovered } from "../../../scenarios/history/etcd-model/rights.ts";
import type { AuthOperation, Operation, OperationAnswer } from "../../../scenarios/history/history.ts";
import { checkByName, Recorder } from "./history-kit.ts";

const denied = "etcdserver: permission denied";
const put = (key: string, more: object = {}): Operation => ({ op: "put", key, value: "v", ...more });
const range = (key: string, rangeEnd?: string): Operation => ({ op: "range", key, ...(rangeEnd && { rangeEnd }) });
const emptyOf = (operation: Operation): OperationAnswer =>
  operation.op === "range"
    ? { op: "range", kvs: [], count: 0, more: false }
    : operation.op === "txn"
      ? { op: "txn", succeeded: true, responses: [] }
      : { op: "put" };

/** Root creates users and roles one after another, then users call. Every call has a number of its own. */
class Story extends Recorder {
  #id = 0;
  #revision = 1;

  change(operation: AuthOperation): this {
    return this.call(++this.#id, operation).ok(this.#id, 1, { op: "auth" });
  }
  /** Not answered: it may take effect at any time. */
  openChange(operation: AuthOperation): this {
    return this.call(++this.#id, operation).lost(this.#id);
  }
  grantRole = (user: string, role: string): this => this.change({ op: "auth", change: "grantRole", user, role });
  revokeRole = (user: string, role: string): this => this.change({ op: "auth", change: "revokeRole", user, role });
  grant = (role: string, right: "read" | "write" | "readWrite", key: string, rangeEnd?: string): this =>
    this.change({ op: "auth", change: "grantRange", role, right, key, ...(rangeEnd && { rangeEnd }) });
  revoke = (role: string, key: string, rangeEnd?: string): this =>
    this.change({ op: "auth", change: "revokeRange", role, key, ...(rangeEnd && { rangeEnd }) });
  login(user: string): this {
    return this.call(++this.#id, { op: "login", user, password: "p" }).ok(this.#id, 1, { op: "login", token: "t" });
  }
  get lastId(): number {
    return this.#id;
  }
  accepted(user: string, operation: Operation, login?: number): this {
    if (operation.op !== "range") this.#revision += 1;
    return this.callOf(++this.#id, user, operation, login).ok(this.#id, this.#revision, emptyOf(operation));
  }
  refused(user: string, operation: Operation): this {
    return this.callOf(++this.#id, user, operation).fail(this.#id, denied);
  }
}

/** The user u may read and write [a, c) and read [c, e). Authentication is enabled. */
const begun = (): Story =>
  new Story()
    .grant("r", "readWrite", "a", "c")
    .grant("r", "read", "c", "e")
    .grantRole("u", "r")
    .change({ op: "auth", change: "enable" });

function verdict(story: Story): string {
  const result = checkByName("rights")?.check(story.events, { steps: 100_000 });
  return result?.violations[0]?.rule ?? result?.verdict ?? "";
}
const accepts = (story: Story): void => expect(verdict(story)).toBe("holds");
const rejects = (story: Story, rule: string): void => expect(verdict(story)).toBe(rule);

describe("accepted", () => {
  test("a call that the user's roles allow, across the border of two ranges", () => {
    accepts(begun().accepted("u", put("b")).accepted("u", range("a", "e")).accepted("u", range("d")));
  });

  test("a refusal of a call without a grant, and any call while authentication may be disabled", () => {
    accepts(begun().refused("u", put("c")).refused("u", range("a", "f")).refused("other", range("a")));
    accepts(new Story().accepted("u", put("z")));
    accepts(new Story().openChange({ op: "auth", change: "enable" }).accepted("u", put("z")).refused("u", put("z")));
  });

  test("either answer while a change is in progress or has an unknown outcome", () => {
    const revoke = { op: "auth", change: "revokeRange", role: "r", key: "a", rangeEnd: "c" } as const;
    accepts(begun().openChange(revoke).refused("u", put("a")).accepted("u", put("a")));
    const grant = { op: "auth", change: "grantRange", role: "r", right: "write", key: "z" } as const;
    accepts(begun().openChange(grant).accepted("u", put("z")).refused("u", put("z")));
    const story = begun().callOf(90, "u", put("a")).revoke("r", "a", "c");
    accepts(story.ok(90, 2, { op: "put" }));
  });

  test("a token while only another user's password has changed, or until the own password changes", () => {
    const story = begun().login("u");
    const { lastId } = story;
    accepts(
      story
        .change({ op: "auth", change: "changePassword", user: "other", password: "q" })
        .accepted("u", put("a"), lastId),
    );
  });

  test("a put on a lease whose other keys may be detached", () => {
    const story = begun()
      .grantRole("root", "root")
      .accepted("root", put("z", { lease: "7" }))
      .accepted("root", put("z"));
    accepts(story.accepted("u", put("a", { lease: "7" })));
  });
});

describe("refused", () => {
  test("a call without the required right", () => {
    rejects(begun().accepted("u", put("c")), "allowed-without-right");
    rejects(begun().accepted("u", range("d", "f")), "allowed-without-right");
    rejects(begun().accepted("other", range("a")), "allowed-without-right");
  });

  test("a call after its right was revoked from the role, from the user, or reduced", () => {
    rejects(begun().revoke("r", "a", "c").accepted("u", put("a")), "allowed-without-right");
    rejects(begun().revokeRole("u", "r").accepted("u", range("a")), "allowed-without-right");
    rejects(begun().grant("r", "read", "a", "c").accepted("u", put("a")), "allowed-without-right");
  });

  test("a previous value that is returned to a user without read access", () => {
    const story = begun().grant("r", "write", "k");
    rejects(story.accepted("u", put("k")).accepted("u", put("k", { prevKv: true })), "allowed-without-right");
  });

  test("a transaction that requires a missing right, in either branch", () => {
    const txn: Operation = { op: "txn", compares: [], success: [], failure: [{ op: "put", key: "d", value: "" }] };
    rejects(begun().accepted("u", txn), "allowed-without-right");
    const compare = { target: "version", result: "equal", key: "z", operand: 0 } as const;
    const reading: Operation = {
      op: "txn",
      compares: [compare],
      success: [{ op: "put", key: "a", value: "" }],
      failure: [],
    };
    rejects(begun().accepted("u", reading), "allowed-without-right");
  });

  test("a put on a lease that holds keys of others", () => {
    const story = begun()
      .grantRole("root", "root")
      .accepted("root", put("z", { lease: "7" }));
    rejects(story.accepted("u", put("a", { lease: "7" })), "allowed-without-right");
  });

  test("a refusal while everything was granted, or while authentication was certainly disabled", () => {
    rejects(begun().refused("u", put("a")), "refused-with-right");
    rejects(begun().refused("u", range("a", "e")), "refused-with-right");
    rejects(new Story().refused("u", put("a")), "refused-with-right");
  });

  test("a refusal of a range whose end precedes its start proves nothing", () => {
    accepts(begun().accepted("u", put("a")).refused("u", range("b", "a")));
  });

  test("a token from before a password change", () => {
    const story = begun().login("u");
    const { lastId } = story;
    story.change({ op: "auth", change: "changePassword", user: "u", password: "q" });
    rejects(story.accepted("u", put("a"), lastId), "token-outlives-password");
  });
});

test("ranges that overlap or adjoin cover an interval, ranges with a gap do not", () => {
  const ranges = [
    { from: "c", to: undefined },
    { from: "a", to: "b" },
  ];
  expect(isCovered({ from: "a", to: "b" }, ranges)).toBe(true);
  expect(isCovered({ from: "d", to: undefined }, ranges)).toBe(true);
  expect(isCovered({ from: "a", to: "d" }, ranges)).toBe(false);
  expect(isCovered({ from: "a", to: undefined }, [...ranges, { from: "b", to: "c" }])).toBe(true);
  expect(isCovered({ from: "a", to: undefined }, [{ from: "a", to: "z" }])).toBe(false);
});
