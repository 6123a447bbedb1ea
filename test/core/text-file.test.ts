/*
 * Text files as editors and shells save them: one decoder accepts all their encodings and reports invalid bytes.
 */
import { gunzipSync, gzipSync } from "node:zlib";
import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { decodeText } from "../../core/wire/text-file.ts";

const gunzip = (bytes: Uint8Array, maxOutputLength: number) => gunzipSync(bytes, { maxOutputLength });

type Part = string | readonly number[];
const decode = (...parts: Part[]) =>
  decodeText(
    "f",
    Buffer.concat(parts.map((part) => (typeof part === "string" ? Buffer.from(part) : Uint8Array.from(part)))),
    gunzip,
  );
const utf16 = (text: string, order: "little" | "big"): number[] => {
  const bytes = Buffer.from(text, "utf16le");
  return [...(order === "little" ? bytes : bytes.swap16())];
};

describe("a text file", () => {
  test("has the same text in every encoding, with and without a byte order mark", () => {
    const text = '{"größe": "€ 𝄞"}\n';
    const bodies = [
      decode(text),
      decode([0xef, 0xbb, 0xbf], text),
      decode([0xff, 0xfe], utf16(text, "little")),
      decode([0xfe, 0xff], utf16(text, "big")),
      decode(utf16(text, "little")),
      decode(utf16(text, "big")),
      decode([...gzipSync(text)]),
      decode([...gzipSync(Buffer.from(utf16(`\ufeff${text}`, "little")))]),
    ];
    expect(bodies).toEqual(bodies.map(() => ({ ok: true, text })));
  });

  test("has LF line ends, whatever the file has", () => {
    expect(decode("a\r\nb\r\n")).toEqual({ ok: true, text: "a\nb\n" });
    expect(decode("a\rb\r")).toEqual({ ok: true, text: "a\nb\n" });
    expect(decode("a\rb\n")).toEqual({ ok: true, text: "a\rb\n" });
  });

  test("is refused with file, line and column of the first invalid byte", () => {
    const error = (...parts: Part[]): string => {
      const decoded = decode(...parts);
      return decoded.ok ? "accepted" : decoded.error;
    };
    expect(error("a\ngr", [0xfc], "n\n")).toBe("f:2:3: byte 0xfc is not UTF-8; save the file as UTF-8");
    expect(error("ü", [0xe2, 0x82])).toBe("f:1:2: byte 0xe2 is not UTF-8; save the file as UTF-8");
    expect(error([0xff, 0xfe, 0x61, 0, 0x0a, 0, 0, 0xd8])).toContain("f:2:1: half a character of UTF-16");
    expect(error([0xff, 0xfe, 0x61, 0, 0x62])).toContain("f:1:2: half a character");
    expect(error([...gzipSync("a text").subarray(0, 12)])).toContain("f: cannot be decompressed: unexpected end");
  });

  test("is accepted and decoded exactly as by Node's strict UTF-8 decoder", async () => {
    const node = (bytes: Uint8Array): string | undefined => {
      try {
        return new TextDecoder("utf-8", { fatal: true }).decode(bytes);
      } catch {
        return undefined;
      }
    };
    // Bytes at the limits of UTF-8's ranges, so that many random sequences are almost valid.
    const limits = [
      0x0a, 0x41, 0x7f, 0x80, 0x8f, 0x90, 0x9f, 0xa0, 0xbf, 0xc1, 0xc2, 0xe0, 0xed, 0xef, 0xf0, 0xf4, 0xf5,
    ];
    await fc.assert(
      fc.property(fc.array(fc.constantFrom(...limits), { maxLength: 8 }), (random) => {
        const bytes = Uint8Array.from([0x41, 0x41, ...random]);
        const decoded = decodeText("f", bytes, gunzip);
        expect(decoded.ok ? decoded.text : undefined).toBe(node(bytes));
      }),
      { numRuns: 2_000 },
    );
  });
});
