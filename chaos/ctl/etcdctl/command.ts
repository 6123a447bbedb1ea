/*
 * A command of etcdctl. Its body runs with a session from the global flags.
 */
import { Command } from "commander";
import { ctlExit } from "../failure.ts";
import { transportOf, variablesText } from "./global-flags.ts";
import { type GlobalFlags, Session } from "./session.ts";
import { endpointsFrom } from "./srv-endpoints.ts";

/** Receives the operands and then the flags of its command. A number that it returns is the exit code. */
type Body = (session: Session, ...args: never[]) => Promise<unknown>;

export class CtlCommand extends Command {
  /** The exit code of the body that has run. Only the top command sets it. */
  exitCode = 0;
  #program: CtlCommand = this;

  /** Commander calls this for each subcommand. */
  override createCommand(name?: string): CtlCommand {
    const command = new CtlCommand(name);
    command.#program = this.#program;
    return command;
  }

  /** Takes the place of `action`. The session is always closed. */
  withSession(body: Body): this {
    return this.action((...args) => this.#program.#run(body, args as never[]));
  }

  async #run(body: Body, args: never[]): Promise<void> {
    const transport = transportOf(this);
    const flags = this.opts<GlobalFlags & Parameters<typeof endpointsFrom>[0]>();
    const session = new Session({ ...flags, endpoints: await endpointsFrom(flags) }, transport);
    if (flags.debug === true) process.stderr.write(variablesText(this));
    this.exitCode = ctlExit.error;
    try {
      const ended = await body(session, ...args);
      this.exitCode = typeof ended === "number" ? ended : 0;
    } finally {
      session.close();
      if (this.exitCode !== 0) await session.printCauses();
    }
  }
}
