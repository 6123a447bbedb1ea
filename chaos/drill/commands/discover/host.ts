/*
 * Runs scripts that only read on one host, as root. The host needs nothing but ssh, sh and the basic utilities.
 */
import { shellWord } from "../../../../core/text.ts";
import { OptionError } from "../../../cluster/cluster-error.ts";
import { runProgram } from "../../../cluster/process/run-program.ts";
import { programNamed } from "../../../cluster/programs.ts";

export interface Host {
  readonly login: string;
  /** The user of the login, which ssh's configuration may have chosen. */
  readonly user: string;
  readonly needsSudo: boolean;
}

const limitSeconds = 120;
const sshFailed = 255;
/** The prefix separates the answers from a login's greeting, and base64 keeps any text on one line. */
const prelude = `export LC_ALL=C; answer() { printf '\\nanswer:'; base64 -w 0; echo; }`;

/** @throws OptionError if the login fails or asks a question */
export async function logIn(login: string): Promise<Host> {
  if (!/^\w\S*$/.test(login)) throw new OptionError(`--nodes "${login}" is not a login; give HOST or USER@HOST`);
  if (programNamed("ssh") === undefined) throw new OptionError("ssh is not installed; install openssh-client");
  const [id, user = ""] = await ask({ login, needsSudo: false }, "id -u | answer; id -un | answer");
  if (!/^\w[\w.@-]*$/.test(user)) {
    throw new OptionError(`${login}: the login did not report its user; give a login with a shell, on a Linux host`);
  }
  return { login, user, needsSudo: id !== "0" };
}

/** Returns each text that the script pipes into `answer`, without its last line break. @throws OptionError */
export async function ask({ login, needsSudo }: Omit<Host, "user">, script: string): Promise<string[]> {
  const shell = needsSudo ? "sudo -n sh" : "sh";
  const { exitCode, stdout, stderr } = await runProgram(
    ["ssh", "-T", "-o", "BatchMode=yes", "-o", "ConnectTimeout=30", "--", login, shell],
    { input: `{\n${prelude}\n${script}\n} </dev/null\n`, signal: AbortSignal.timeout(limitSeconds * 1_000) },
  );
  if (exitCode === 0) {
    const answers = [...stdout.matchAll(/^answer:(\S*)$/gm)];
    return answers.map(([, encoded = ""]) => Buffer.from(encoded, "base64").toString().replace(/\n$/, ""));
  }
  if (exitCode === null) throw new OptionError(`${login} did not answer within ${limitSeconds} s; check the host`);
  const reason = stderr.trim().split("\n").at(-1) || `exit code ${exitCode}`;
  if (exitCode === sshFailed) {
    const remedy = `make "ssh ${shellWord(login)} true" work without a password or a question, for example with ssh-copy-id`;
    throw new OptionError(`${login}: ssh failed (${reason}); ${remedy}`);
  }
  if (needsSudo && /\bsudo/.test(reason)) {
    throw new OptionError(
      `${login}: sudo -n failed (${reason}); give this user NOPASSWD in sudoers, or log in as root`,
    );
  }
  throw new OptionError(`${login}: ${reason}`);
}
