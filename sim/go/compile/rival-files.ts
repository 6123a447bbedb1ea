/*
 * Finds the files of a package that take each other's place on different systems, such as signal.go and signal_wasm.go.
 */
import { join } from "node:path";
import { textOf } from "./go/go-mod.ts";

/** Returns the given files, and all of `others` that declare a name of theirs, also through a further file. */
export function withRivals(folder: string, given: readonly string[], others: readonly string[]): ReadonlySet<string> {
  const names = new Map([...given, ...others].map((file) => [file, declaredIn(textOf(join(folder, file)))]));
  const group = new Set(given);
  for (const file of group) {
    for (const [other, declared] of names)
      if (declared.some((name) => names.get(file)?.includes(name))) group.add(other);
  }
  return group;
}

/** Relies on the layout of gofmt. A method has the name `Type.method`. */
function declaredIn(text: string): readonly string[] {
  const single = text.matchAll(/^(?:func(?: \((?:\w+ )?\*?(\w+)[^)]*\))?|type|var|const) (\w+)/gm);
  const blocks = text.match(/^(?:type|var|const) \($.*?^\)/gms) ?? [];
  return [
    ...[...single].map(([, type, name = ""]) => (type === undefined ? name : `${type}.${name}`)),
    ...blocks.flatMap((block) => block.match(/(?<=^\t)\w+/gm) ?? []),
  ].filter((name) => name !== "init" && name !== "_");
}
