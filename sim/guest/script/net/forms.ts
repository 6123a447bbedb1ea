/*
 * Gives the form of a `fetch` a seeded boundary. Source: "multipart/form-data encoding algorithm" in the HTML standard.
 */

import { formInternals } from "../../../node-internals/fetch.ts";

const withReturns = (text: string): string => text.replace(/\r\n?|\n/g, "\r\n");
const quoted = (text: string): string => `"${text.replace(/["\r\n]/g, encodeURIComponent)}"`;

/** Returns the options, with a blob in place of a form whose boundary would have real random digits. */
export function withSeededForm(options: RequestInit | undefined): RequestInit | undefined {
  if (!(options?.body instanceof FormData) || formInternals().isSeeded) return options;
  const boundary = `----formdata-undici-0${String(Math.floor(Math.random() * 1e11)).padStart(11, "0")}`;
  const parts = [...options.body].flatMap(([name, value]) => {
    const head = `--${boundary}\r\nContent-Disposition: form-data; name=${quoted(withReturns(name))}`;
    if (typeof value === "string") return [`${head}\r\n\r\n${withReturns(value)}\r\n`];
    const file = value.name ? `; filename=${quoted(value.name)}` : "";
    return [`${head}${file}\r\nContent-Type: ${value.type || "application/octet-stream"}\r\n\r\n`, value, "\r\n"];
  });
  const type = `multipart/form-data; boundary=${boundary}`;
  return { ...options, body: new Blob([...parts, `--${boundary}--\r\n`], { type }) };
}
