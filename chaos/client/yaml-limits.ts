/*
 * Finds YAML that would exhaust the stack when it is turned into values.
 */
import type * as Yaml from "yaml";
import { nestingMax } from "../../core/text.ts";

/**
 * Returns an error with file and line if the text nests deeper than the limit, by brackets or by indentation.
 *
 * @param yaml the module, which its users load on demand
 */
export function nestingProblem(
  yaml: typeof Yaml,
  file: { readonly path: string; readonly text: string },
): string | undefined {
  let line = 0;
  const parser = new yaml.Parser(() => line++);
  for (const lexeme of new yaml.Lexer().lex(file.text)) {
    Array.from(parser.next(lexeme));
    // The stack also has the document and a scalar.
    if (parser.stack.length <= nestingMax + 2) continue;
    return `${file.path}:${line + 1}: this line nests deeper than the limit of ${nestingMax} levels; use fewer levels`;
  }
  return undefined;
}
