/*
 * Prints the results of an inspection in etcdutl's formats. All formats but `table` print each row as it is found.
 */
import { isUtf8 } from "node:buffer";
import { unreachable } from "../../../core/index.ts";
import { fieldLine, goQuote, tableText } from "../etcdctl/print.ts";

export type Format = "simple" | "json" | "fields" | "table";
type Cell = string | number | boolean | Uint8Array | object | undefined;
export type Row = { readonly [name: string]: Cell };
/** Returns false when no more rows are wanted. */
export type Emit = (row: Row) => boolean;

const pieceLength = 64 * 1024;
/** A table needs all its rows in memory. */
const tableRowsMax = 10_000;

/** @param options `limit` 0: all rows */
export function printRows(
  { format, limit }: { readonly format: Format; readonly limit: number },
  produce: (emit: Emit) => void,
): void {
  const table: Row[] = [];
  let piece = "";
  let count = 0;
  const flush = (): void => {
    const titles = Object.keys(table[0] ?? {}).map((name) => name.replace(/[A-Z]/g, " $&").toUpperCase());
    const cells = table.splice(0).map((row) => Object.values(row).map(cellText));
    process.stdout.write(cells.length > 0 ? tableText(titles, cells) : piece);
    piece = "";
  };
  try {
    produce((row) => {
      if (format === "table") table.push(row);
      else piece += rowText(row, format);
      if (piece.length >= pieceLength || table.length >= tableRowsMax) flush();
      return ++count !== limit;
    });
  } finally {
    flush();
  }
}

function rowText(row: Row, format: Exclude<Format, "table">): string {
  const cells = Object.entries(row).filter(([, cell]) => cell !== undefined);
  switch (format) {
    case "simple":
      return `${cells.map(([name, cell]) => `${name}=${cellText(cell)}`).join(" ")}\n`;
    case "fields":
      return `${cells.map(([name, cell]) => fieldLine(name, cellText(cell))).join("")}\n`;
    case "json":
      return `${jsonText(row)}\n`;
    default:
      return unreachable(format);
  }
}

function cellText(cell: Cell): string {
  if (cell instanceof Uint8Array) return goQuote(cell);
  return typeof cell === "object" ? jsonText(cell) : String(cell ?? "");
}

/** Bytes are a string if they are UTF-8, and else `{"base64": …}`. */
function jsonText(value: object): string {
  return JSON.stringify(value, function (this: { readonly [name: string]: unknown }, name, converted: unknown) {
    const original = this[name];
    if (!(original instanceof Uint8Array)) return converted;
    const bytes = Buffer.from(original);
    return isUtf8(bytes) ? bytes.toString() : { base64: bytes.toString("base64") };
  });
}
