import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { describeMessage } from "../../../core/peer/describe.ts";
import type { PeerMessage } from "../../../core/peer/message.ts";
import { Digest } from "../../../sim/machine/digest.ts";
import { arbitraries } from "../../kit/peer-arbitraries.ts";

const digestOf = (message: PeerMessage): string => {
  const digest = new Digest();
  digest.addMessage(message);
  return digest.toString();
};

/** The caller of `addMessage` adds sender and receiver; a kind has one type. */
const notHashed = ["type", "from", "to"];

/** fast-check makes some records without a prototype; that is no difference. */
const textOf = (message: PeerMessage): string => fc.stringify(message).replaceAll("__proto__:null,", "");

describe("every field of a peer message changes the digest of a run", () => {
  for (const [type, arbitrary] of Object.entries(arbitraries)) {
    test(type, async () => {
      const messages = arbitrary as fc.Arbitrary<PeerMessage>;
      const seen = new Set<string>();
      await fc.assert(
        fc.property(messages, messages, (message, other) => {
          for (const [field, value] of Object.entries(other)) {
            if (notHashed.includes(field)) continue;
            const changed = { ...message, [field]: value } as PeerMessage;
            if (textOf(changed) === textOf(message)) continue;
            seen.add(field);
            expect(digestOf(changed), field).not.toBe(digestOf(message));
          }
        }),
        { numRuns: 100 },
      );
      const fields = (await fc.sample(messages, { numRuns: 1 })).flatMap((message) => Object.keys(message));
      expect([...seen].sort()).toEqual(fields.filter((field) => !notHashed.includes(field)).sort());
    });
  }

  test("messages of different kinds differ, even with equal fields", async () => {
    const oneOfEach = fc.tuple(...Object.values(arbitraries).map((it) => it as fc.Arbitrary<PeerMessage>));
    const digests = (await fc.sample(oneOfEach, { numRuns: 1, seed: 1 })).flat().map((it) => digestOf({ ...it }));
    expect(digests).toHaveLength(Object.keys(arbitraries).length);
    expect(new Set(digests).size).toBe(digests.length);
  });
});

test("every kind of message has a printed form that names it", async () => {
  for (const [type, arbitrary] of Object.entries(arbitraries)) {
    const [message] = await fc.sample(arbitrary as fc.Arbitrary<PeerMessage>, { numRuns: 1 });
    expect(describeMessage(message as PeerMessage)).toContain(`→${(message?.to ?? 0n).toString(16)} ${type}`);
  }
});
