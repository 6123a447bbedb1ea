/*
 * Placeholders in shell commands, checked by running the filled commands in /bin/sh.
 */
import { execFileSync } from "node:child_process";
import { expect, test } from "vitest";
import { fillArguments, fillShellCommand } from "../../../chaos/cluster/process/placeholders.ts";

const values = ["plain", "my job", "it's", 'a "b" c', "$HOME `id` $(id)", "back\\slash\\", "*", "a\nb", "$& {x}", ""];
const shell = (line: string): string => execFileSync("/bin/sh", ["-c", line], { encoding: "utf8" });

test.each([
  ["bare", "printf '<%s>' {x}"],
  ["in single quotes", "printf '<%s>' '{x}'"],
  ["in double quotes", `printf '<%s>' "{x}"`],
  ["after quotes of the other kind", `: "it's" '"' \\'; printf '<%s>' {x}`],
  ["in a command substitution", `printf %s "$( (true); printf '<%s>' {x})"`],
  ["after a command substitution", `printf '<%s>' "$(true){x}"`],
  ["in backticks", "printf %s \"`printf '<%s>' {x}`\""],
  ["after a variable", `e=; printf '<%s>' "$e{x}"`],
  ["after a comment", "# it's {x}\nprintf '<%s>' {x}"],
  ["in a here-document", 'printf %s "$(cat <<END\n<{x}>\nEND\n)"'],
  ["in a literal here-document", "printf %s \"$(cat <<'END'\n<{x}>\nEND\n)\""],
  ["after a here-document", ": <<END\nit's\nEND\nprintf '<%s>' {x}"],
  ["in the script of another shell", `sh -ec 'printf "<%s>" {x}'`],
  ["in quotes in the script of another shell", `env sh -c "printf '<%s>' \\"{x}\\""`],
])("a placeholder gives its value %s", (_place, line) => {
  const filled = values.map((value) => fillShellCommand(line, () => value));
  expect(shell(filled.join("\n"))).toBe(values.map((value) => `<${value}>`).join(""));
});

test("a list gives one word for each item, also in the script of another shell", () => {
  for (const line of ["printf '<%s>' {x}", `sh -c 'printf "<%s>" {x}'`]) {
    expect(shell(fillShellCommand(line, () => ["a b", "c'"]))).toBe("<a b><c'>");
  }
});

test("variables of the shell and unknown names stay as they are", () => {
  const line = `echo $\{x} '{print}'`;
  expect(fillShellCommand(line, (name) => (name === "x" ? "value" : undefined))).toBe(line);
});

test("in the arguments of a program, only the script of a shell gets quotes", () => {
  const filled = fillArguments(["timeout", "5", "/bin/bash", "-ec", "cat {x}/a", "{x}/b"], () => "my job");
  expect(filled.slice(4)).toEqual(["cat 'my job'/a", "my job/b"]);
  expect(fillArguments(["python", "-c", "open('{x}')"], () => "my job")[2]).toBe("open('my job')");
});
