/*
 * The flag --decode. The decoder and its schema are loaded only if the flag is set.
 */
import { Option } from "commander";
import { badArguments } from "../failure.ts";

export interface DecodeFlags {
  readonly decode?: "k8s";
}

export type Decoder = typeof import("./decoder.ts");

export const decodeOption = (): Option =>
  new Option("--decode <encoding>", "k8s: print the objects that Kubernetes stores").choices(["k8s"]);

/** @throws CtlError for an output format that has no place for an object */
export async function loadDecoder({ decode }: DecodeFlags, format = "simple"): Promise<Decoder | undefined> {
  if (decode === undefined) return undefined;
  if (format !== "simple" && format !== "json") throw badArguments(`--decode needs -w simple or json, not ${format}`);
  return import("./decoder.ts");
}
