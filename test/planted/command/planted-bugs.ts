/*
 * Reads the planted bugs: small changes of the sources, one `*.change` file each, that break the product on purpose. They
 * exist in a source checkout only. Nothing in the product can switch one on.
 */
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { type CodeChange, parseCodeChange } from "./code-change.ts";

const top = join(import.meta.dirname, "../../..");
/** The source checkout. This file also runs compiled, below `dist`. */
export const checkout = existsSync(join(top, "package.json")) ? top : dirname(top);

export const bugsFolder = join(checkout, "test", "planted");

export interface PlantedBug {
  readonly name: string;
  /** One sentence: what the bug does. */
  readonly description: string;
  /** Path, from the checkout, of the file that fails when the bug is planted. */
  readonly reproduction: string | undefined;
  /** The small scenario in which an exhaustive search finds the bug. */
  readonly smallScenario: string | undefined;
  /** False when the bug is in `chaos/`, which no simulation runs. */
  readonly isSimulated: boolean;
  /** The search was built without knowing this bug. */
  readonly isHeldOut: boolean;
  readonly change: CodeChange;
}

/** The bugs in this folder by name; none when the folder is missing. */
export function readBugs(folder: string = bugsFolder): readonly PlantedBug[] {
  if (!existsSync(folder)) return [];
  return readdirSync(folder)
    .filter((file) => file.endsWith(".change"))
    .map((file) => file.slice(0, -".change".length))
    .sort((a, b) => (a < b ? -1 : 1))
    .map((name) => readBug(folder, name));
}

/** The bugs that only drills can find. */
export const readMemberBugs = (): readonly PlantedBug[] => readBugs(join(bugsFolder, "member"));

function readBug(folder: string, name: string): PlantedBug {
  const change = parseCodeChange(readFileSync(join(folder, `${name}.change`), "utf8"));
  const { about, replacements } = change;
  return {
    name,
    description: about.split("\n")[0] ?? "",
    reproduction: /^Reproduction: (\S+)$/m.exec(about)?.[1],
    smallScenario: /^Small scenario: (\S+)$/m.exec(about)?.[1],
    isSimulated: replacements.some(({ path }) => !path.startsWith("chaos/")),
    isHeldOut: /^Held out: yes$/m.test(about),
    change,
  };
}
