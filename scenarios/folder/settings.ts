/*
 * The settings of a folder. A name that begins with a capital letter is a variable of its commands and services.
 */

import { pointFaultKinds } from "../plan/folder-plan.ts";
import { didYouMean } from "../similar-names.ts";

/** What `--target FOLDER:name=value` and the folder's file .env say. */
export interface FolderSettings {
  readonly variables: { readonly [name: string]: string };
  /** Kinds of faults, services that get no faults, and "recovery". */
  readonly except: readonly string[];
  /** The time limit of each command. */
  readonly commandMs: number;
  /** The time that the services get for a start. */
  readonly startMs: number;
}

const ownNames = ["except", "commandMs", "startMs"];
const limitMsMax = 86_400_000;

/** @param services their names */
export function readSettings(
  given: { readonly [name: string]: string },
  services: readonly string[],
): FolderSettings | { readonly problem: string } {
  const { except: list, commandMs = "600000", startMs = "5000", ...variables } = given;
  const unknown = Object.keys(variables).find((name) => !/^[A-Z_]\w*$/.test(name));
  if (unknown !== undefined) {
    const remedy = `use ${ownNames.join(", ")}, or a variable in capital letters`;
    return { problem: `${unknown} is no setting; ${didYouMean(unknown, ownNames, remedy)}` };
  }
  for (const [name, text] of Object.entries({ commandMs, startMs })) {
    if (!/^[1-9]\d*$/.test(text) || Number(text) > limitMsMax)
      return { problem: `${name}=${text} is no time; give milliseconds from 1 to ${limitMsMax}` };
  }
  const except = list ? list.split("+") : [];
  const choices = [...pointFaultKinds, "recovery", ...services];
  const wrong = except.find((name) => !choices.includes(name));
  if (wrong === undefined) return { variables, except, commandMs: Number(commandMs), startMs: Number(startMs) };
  const remedy = didYouMean(wrong, choices, `join some of ${choices.join(", ")} with +`);
  return { problem: `except: "${wrong}" is no fault and no service; ${remedy}` };
}
