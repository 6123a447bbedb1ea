/*
 * A user's project, which gets the packed file and all other packages from npm.
 */
import { cpSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { basename, delimiter, dirname, join } from "node:path";
import { withCertificates } from "../../kit/build.ts";
import { type Command, expectToWorkIn } from "../../kit/readme-commands.ts";

/** `npm run` and vitest set these. They describe this checkout, and would change what a user's command does. */
const ownVariable = /^(?:VITEST|NODE_(?:PATH|ENV)$|FORCE_COLOR$|npm_(?!config_(?:registry|cache|userconfig)$))/;

export class UserProject {
  readonly cwd: string;
  readonly env: NodeJS.ProcessEnv;
  readonly #programs: readonly string[];

  /** @param programs directories that come first in PATH */
  constructor(cwd: string, programs: readonly string[]) {
    const inherited = (process.env["PATH"] ?? "").split(delimiter).filter((path) => !path.includes("node_modules"));
    this.cwd = cwd;
    this.#programs = programs;
    this.env = {
      ...Object.fromEntries(Object.entries(withCertificates()).filter(([name]) => !ownVariable.test(name))),
      PATH: [...programs, ...inherited].join(delimiter),
      NO_COLOR: "1",
    };
    mkdirSync(cwd, { recursive: true });
  }

  /** Runs the commands in one shell, and expects their exit codes. @returns all that they have printed */
  run(...commands: readonly (Command | string)[]): Promise<string> {
    return expectToWorkIn(
      commands.map((command) => (typeof command === "string" ? { text: command, output: [] } : command)),
      this,
    );
  }

  /** Commits all files, and returns a fresh clone beside the project. */
  async clone(name: string): Promise<UserProject> {
    const clone = new UserProject(`${this.cwd}-${name}`, this.#programs);
    await this.run(
      "git init -q",
      "git add -A",
      `git -c user.name=a -c user.email=a@example.com commit -qm ${name}`,
      `git clone -q . '${clone.cwd}'`,
    );
    return clone;
  }

  read(path: string): string {
    return readFileSync(join(this.cwd, path), "utf8");
  }

  write(path: string, text: string): void {
    mkdirSync(dirname(join(this.cwd, path)), { recursive: true });
    writeFileSync(join(this.cwd, path), text);
  }

  copy(file: string, path = basename(file)): void {
    cpSync(file, join(this.cwd, path));
  }
}
