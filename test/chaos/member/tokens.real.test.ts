/*
 * Passwords and signed tokens of a real member, without the core.
 */
import { generateKeyPairSync, type KeyObject } from "node:crypto";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import type { CallOptions, UnaryAnswer } from "../../../chaos/member/calls/call-bridge.ts";
import type { CallTarget } from "../../../chaos/member/calls/call-router.ts";
import { Passwords } from "../../../chaos/member/calls/passwords.ts";
import { openSignedTokens, SignedTokens, TokenChecker } from "../../../chaos/member/calls/signed-tokens.ts";
import { readTokenOptions } from "../../../chaos/member/flags/token-options.ts";
import { StartError } from "../../../chaos/member/start-error.ts";
import { requestIdOf } from "../../../core/index.ts";
import { waitUntil } from "../../kit/wait-until.ts";

const rethrow = (error: unknown): never => {
  throw error;
};

describe("passwords", () => {
  test("are hashed with a salt and checked, one at a time and in order", async () => {
    const reported: string[] = [];
    let hashed = "";
    await new Promise<void>((resolve) => {
      const passwords = new Passwords({
        cost: 4,
        onFailure: rethrow,
        onHashed(requestId, hash) {
          reported.push(`hashed ${requestId}`);
          if (requestId === requestIdOf(1)) hashed = hash;
          else {
            expect(hash).not.toBe(hashed);
            passwords.check(requestIdOf(3), "secret", hashed);
            passwords.check(requestIdOf(4), "other", hashed);
            passwords.check(requestIdOf(5), "secret", "no hash");
          }
        },
        onChecked(requestId, matches) {
          reported.push(`${requestId} ${matches}`);
          if (requestId === requestIdOf(5)) resolve();
        },
      });
      passwords.hash(requestIdOf(1), "secret");
      passwords.hash(requestIdOf(2), "secret");
    });
    expect(hashed).toMatch(/^\$2[aby]\$04\$/);
    expect(reported).toEqual(["hashed 1", "hashed 2", "3 true", "4 false", "5 false"]);
  });

  test("are processed after one that the library refused", async () => {
    const failures: unknown[] = [];
    const matches = await new Promise<boolean>((resolve) => {
      const passwords = new Passwords({
        cost: 99,
        onHashed: () => {},
        onChecked: (_requestId, found) => resolve(found),
        onFailure: (error) => failures.push(error),
      });
      passwords.hash(requestIdOf(1), "secret");
      passwords.check(requestIdOf(2), "secret", "no hash");
    });
    expect(matches).toBe(false);
    expect(failures).toHaveLength(1);
  });

  test("hashed by a stock etcd are accepted", async () => {
    const hash = "$2a$04$nrdC25g25q54XZBX1zOmlu3J311igMwVJcsxFsDnw3Jnl.yZOZzLq";
    const found: boolean[] = [];
    await new Promise<void>((resolve) => {
      const passwords = new Passwords({
        cost: 4,
        onHashed: () => {},
        onFailure: rethrow,
        onChecked: (_requestId, matches) => {
          if (found.push(matches) === 2) resolve();
        },
      });
      passwords.check(requestIdOf(1), "secret", hash);
      passwords.check(requestIdOf(2), "Secret", hash);
    });
    expect(found).toEqual([true, false]);
  });
});

describe("--auth-token", () => {
  test("is simple, or names a method and its keys", () => {
    expect(readTokenOptions("simple")).toEqual({ kind: "simple" });
    expect(readTokenOptions("jwt,sign-method=RS256,pub-key=a.pem,priv-key=b.pem,ttl=10m")).toEqual({
      kind: "jwt",
      method: "RS256",
      publicKey: "a.pem",
      privateKey: "b.pem",
      ttlMs: 600_000,
    });
    expect(readTokenOptions("jwt,sign-method=EdDSA,priv-key=b.pem")).toMatchObject({ ttlMs: 300_000, publicKey: "" });
  });

  test("refuses all other values", () => {
    for (const text of [
      "",
      "simple,x=y",
      "jwt",
      "jwt,sign-method=none,priv-key=b.pem",
      "jwt,sign-method=RS256,color=red",
      "jwt,sign-method=RS256,ttl=0s",
      "jwt,sign-method=RS256,ttl=soon",
      "jwt,sign-method=RS256,sign-method=RS384",
      "paper",
    ]) {
      expect(readTokenOptions(text)).toBeUndefined();
    }
  });
});

describe("signed tokens", () => {
  let directory: string;
  const file = (name: string, content: string | Buffer): string => {
    const path = join(directory, name);
    writeFileSync(path, content);
    return path;
  };
  beforeAll(() => {
    directory = mkdtempSync(join(tmpdir(), "faultline-tokens-"));
  });
  afterAll(() => rmSync(directory, { recursive: true, force: true }));

  const pairs = {
    RS256: () => generateKeyPairSync("rsa", { modulusLength: 2048 }),
    PS256: () => generateKeyPairSync("rsa", { modulusLength: 2048 }),
    ES256: () => generateKeyPairSync("ec", { namedCurve: "P-256" }),
    EdDSA: () => generateKeyPairSync("ed25519"),
  } as const;

  for (const method of ["RS256", "PS256", "ES256", "EdDSA"] as const) {
    test(`by ${method} identify the user and can be verified with only the public key`, async () => {
      const { publicKey, privateKey } = pairs[method]();
      const publicFile = file(`${method}.pub`, publicKey.export({ type: "spki", format: "pem" }));
      const privateFile = file(`${method}.key`, privateKey.export({ type: "pkcs8", format: "pem" }));
      const signer = new SignedTokens({ kind: "jwt", method, publicKey: "", privateKey: privateFile, ttlMs: 60_000 });
      const checker = new SignedTokens({ kind: "jwt", method, publicKey: publicFile, privateKey: "", ttlMs: 60_000 });
      const token = (await signer.sign("u", 7)) ?? "";
      expect(await checker.check(token)).toEqual({ type: "signed", user: "u", authRevision: 7 });
      expect(await checker.sign("u", 7)).toBeUndefined();
      expect(await checker.check(`${token.slice(0, -4)}AAAA`)).toEqual({ type: "invalid" });
      const unsigned = `${Buffer.from('{"alg":"none"}').toString("base64url")}.${token.split(".")[1]}.`;
      expect(await checker.check(unsigned)).toEqual({ type: "invalid" });
    });
  }

  test("with a shared secret work too, and expire", async () => {
    const secret = { publicKey: "", privateKey: file("secret", "s".repeat(32)) };
    const tokens = new SignedTokens({ kind: "jwt", method: "HS256", ...secret, ttlMs: 60_000 });
    expect(await tokens.check((await tokens.sign("u", 1)) ?? "")).toMatchObject({ type: "signed", user: "u" });
    const late = new SignedTokens({ kind: "jwt", method: "HS256", ...secret, ttlMs: -60_000 });
    expect(await tokens.check((await late.sign("u", 1)) ?? "")).toEqual({ type: "invalid" });
    const other = new SignedTokens({ kind: "jwt", method: "HS512", ...secret, ttlMs: 60_000 });
    expect(await tokens.check((await other.sign("u", 1)) ?? "")).toEqual({ type: "invalid" });
  });

  test("need keys that the library accepts: any other is refused at the start, with its name and the reason", async () => {
    const write = (name: string, keys: { publicKey: KeyObject; privateKey: KeyObject }) => ({
      publicKey: file(`${name}.pub`, keys.publicKey.export({ type: "spki", format: "pem" })),
      privateKey: file(`${name}.key`, keys.privateKey.export({ type: "pkcs8", format: "pem" })),
    });
    const short = write("short", generateKeyPairSync("rsa", { modulusLength: 1024 }));
    const curve = write("curve", generateKeyPairSync("ec", { namedCurve: "P-384" }));
    const good = write("good", generateKeyPairSync("ec", { namedCurve: "P-256" }));
    const other = write("other", generateKeyPairSync("ec", { namedCurve: "P-256" }));
    const refusal = (method: "RS256" | "ES256", keys: { publicKey: string; privateKey: string }): Promise<string> =>
      openSignedTokens({ kind: "jwt", method, ...keys, ttlMs: 60_000 }).then(
        () => "accepted",
        (error: unknown) => (error instanceof StartError ? error.error : rethrow(error)),
      );
    expect(await refusal("RS256", short)).toMatch(/the key in .*short\.key cannot be used for RS256: .*2048 bits/);
    expect(await refusal("RS256", { ...short, privateKey: "" })).toMatch(/the key in .*short\.pub cannot be used/);
    expect(await refusal("ES256", curve)).toMatch(/the key in .*curve\.key cannot be used for ES256: /);
    expect(await refusal("RS256", good)).toMatch(/the key in .*good\.key cannot be used for RS256: /);
    expect(await refusal("ES256", { ...good, publicKey: other.publicKey })).toMatch(/do not belong together/);
    expect(await refusal("ES256", { publicKey: "", privateKey: file("none.key", "none") })).toMatch(
      /none\.key does not/,
    );
    expect(await refusal("ES256", good)).toBe("accepted");
    expect(await refusal("ES256", { ...good, privateKey: "" })).toBe("accepted");
    expect(await refusal("ES256", { ...good, publicKey: "" })).toBe("accepted");
  });

  test("cannot be used without a key", () => {
    const none = { kind: "jwt", method: "RS256", publicKey: "", privateKey: "", ttlMs: 1 } as const;
    expect(() => new SignedTokens(none)).toThrow("neither a public nor a private key");
  });

  test("are verified before a call or stream continues; its messages wait in order", async () => {
    const secret = { publicKey: "", privateKey: file("secret2", "t".repeat(32)) };
    const tokens = new SignedTokens({ kind: "jwt", method: "HS256", ...secret, ttlMs: 60_000 });
    const heard: unknown[] = [];
    const target: CallTarget = {
      unary(path, _bytes, options) {
        heard.push([path, options.credential]);
        return () => heard.push("gave up");
      },
      open(path, options) {
        heard.push([path, options.credential]);
        return {
          message: (bytes) => heard.push(bytes[0]),
          halfClosed: () => heard.push("half"),
          gone: () => heard.push("gone"),
        };
      },
    };
    const checker = new TokenChecker(target, tokens);
    const token = (await tokens.sign("u", 3)) ?? "";
    const good: CallOptions = { requireLeader: false, credential: { type: "token", token } };
    const bad: CallOptions = { requireLeader: false, credential: { type: "token", token: "x.1" } };
    const to: UnaryAnswer = { answer: () => {}, fail: () => {} };
    const heardAll = (count: number): Promise<void> =>
      waitUntil(
        () => heard.length >= count,
        () => `${count} events: ${JSON.stringify(heard)}`,
      );
    const giveUp = checker.unary("/a", new Uint8Array(), good, to);
    await heardAll(1);
    giveUp();
    checker.unary("/b", new Uint8Array(), bad, to);
    checker.unary("/never", new Uint8Array(), good, to)();
    await heardAll(3);
    const stream = checker.open("/s", good, { send: () => {}, end: () => {} });
    stream?.message(Uint8Array.of(1));
    stream?.message(Uint8Array.of(2));
    stream?.halfClosed();
    await heardAll(7);
    stream?.gone();
    expect(heard).toEqual([
      ["/a", { type: "signed", user: "u", authRevision: 3 }],
      "gave up",
      ["/b", { type: "invalid" }],
      ["/s", { type: "signed", user: "u", authRevision: 3 }],
      1,
      2,
      "half",
      "gone",
    ]);
  });
});
