/*
 * Runs scripts that only read on one host, as root. The host needs nothing but ssh, sh and the basic utilities.
 */
import { shellWord } from "../../../../core/text.ts";
import { OptionError } from "../../../cluster/cluster-error.ts";
import { programNamed } from "../../../cluster/programs.ts";
import { Connection, sshFailed, sudoRemedyOf } from "../../../cluster/ssh/connection.ts";

export interface Host {
  readonly login: string;
  /** The user of the login, which ssh's configuration may have chosen. */
  readonly user: string;
  readonly needsSudo: boolean;
  /** It has the rights of the login. */
  readonly connection: Connection;
}

const limitSeconds = 120;
/** base64 turns any text into short lines. */
const prelude = `export LC_ALL=C; answer() { printf '\\nanswer:'; base64; echo .; }`;

/** Logs in once for the whole work. @throws OptionError if the login fails or asks a question */
export async function withHost<Result>(login: string, work: (host: Host) => Promise<Result>): Promise<Result> {
  if (!/^\w\S*$/.test(login)) throw new OptionError(`--nodes "${login}" is not a login; give HOST or USER@HOST`);
  if (programNamed("ssh") === undefined) throw new OptionError("ssh is not installed; install openssh-client");
  const connection = new Connection({ login, sshOptions: ["-T", "-o", "ConnectTimeout=30"], usesSudo: false });
  try {
    const [id, user = ""] = await ask({ login, connection, needsSudo: false }, "id -u | answer; id -un | answer");
    if (!/^\w[\w.@-]*$/.test(user)) {
      throw new OptionError(`${login}: the login did not report its user; give a login with a shell, on a Linux host`);
    }
    return await work({ login, connection, user, needsSudo: id !== "0" });
  } finally {
    connection.close();
  }
}

/** Returns each text that the script pipes into `answer`, without its last line break. @throws OptionError */
export async function ask({ login, connection, needsSudo }: Omit<Host, "user">, script: string): Promise<string[]> {
  const shell = needsSudo ? "sudo -n sh" : "sh";
  const { exitCode, stdout, stderr } = await connection.run(
    `printf %s ${shellWord(`{\n${prelude}\n${script}\n} </dev/null\n`)} | LC_ALL=C ${shell}`,
    AbortSignal.timeout(limitSeconds * 1_000),
  );
  if (exitCode === 0) {
    const answers = [...stdout.matchAll(/^answer:([^.]*)\.$/gm)];
    return answers.map(([, encoded = ""]) => Buffer.from(encoded, "base64").toString().replace(/\n$/, ""));
  }
  if (exitCode === null) throw new OptionError(`${login} did not answer within ${limitSeconds} s; check the host`);
  const reason = stderr.trim().split("\n").at(-1) || `exit code ${exitCode}`;
  if (exitCode === sshFailed) {
    const remedy = `make "ssh ${shellWord(login)} true" work without a password or a question, for example with ssh-copy-id`;
    throw new OptionError(`${login}: ssh failed (${reason}); ${remedy}`);
  }
  const remedy = sudoRemedyOf(reason);
  if (remedy !== undefined) throw new OptionError(`${login}: sudo -n failed (${reason}); ${remedy}, or log in as root`);
  throw new OptionError(`${login}: ${reason}`);
}
