/*
 * Collects the examples that must work in a user's project: every TypeScript block of the root README, and every block of
 * another page that imports the package.
 */
import { pages } from "../../tidy/pages.ts";

export interface Example {
  /** A file name that tells the page and the line. */
  readonly file: string;
  readonly code: string;
  /** A test runs in vitest, a scenario with `--from`, and a program in Node. */
  readonly kind: "test" | "scenario" | "program";
}

export const examples: readonly Example[] = pages.flatMap(({ path, text }) =>
  [...text.matchAll(/^```ts\n(.*?)^```/gms)].flatMap(({ index, 1: code = "" }) => {
    if (path !== "README.md" && !/from "faultline(?:\/\w+)?"/.test(code)) return [];
    // test/docs runs a scenario that must fail. Here it must only compile and load.
    const mustFail = /^\$ .*/m.exec(text.slice(index))?.[0].includes("# exits with 1") === true;
    const kind = code.includes('from "vitest"')
      ? "test"
      : code.includes("export default scenario") && !mustFail
        ? "scenario"
        : "program";
    const name = `${path.replace(/\W/g, "-")}-${text.slice(0, index).split("\n").length}`;
    return { file: `${name}${kind === "test" ? ".test" : ""}.ts`, code, kind };
  }),
);
