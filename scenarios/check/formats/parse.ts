/*
 * Parses history files of all known formats, and detects the format from the beginning of the file.
 */
import { unreachable } from "../../../core/index.ts";
import { parseFaultline } from "./faultline.ts";
import { type FormatName, jsonTextsOf, type ParsedHistory } from "./format.ts";
import { parseJepsen } from "./jepsen.ts";
import { looksLikeJepsen } from "./jepsen-events.ts";
import { looksLikeKvJsonl, parseKvJsonl } from "./kv-jsonl.ts";
import { looksLikeRobustness, RobustnessReport } from "./robustness.ts";

/** @throws FormatError with the line and what was expected there, or UnsupportedHistory */
export function parseHistory(text: string, format: FormatName): ParsedHistory {
  switch (format) {
    case "faultline":
      return { type: "events", events: parseFaultline(text) };
    case "kv-jsonl":
      return { type: "events", events: parseKvJsonl(text) };
    case "jepsen":
      return parseJepsen(text);
    case "etcd-robustness":
      return { type: "events", events: new RobustnessReport().add(text, "input").events() };
    default:
      return unreachable(format);
  }
}

/** @returns undefined if the text does not begin like any known format */
export function guessFormat(text: string): FormatName | undefined {
  if (looksLikeJepsen(text)) return "jepsen";
  if (!/^\s*[[{]/.test(text)) return undefined;
  const [first] = jsonTextsOf(text);
  if (looksLikeRobustness(first?.text ?? "")) return "etcd-robustness";
  return looksLikeKvJsonl(first?.text ?? "") ? "kv-jsonl" : "faultline";
}
