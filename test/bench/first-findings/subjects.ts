/*
 * The broken subjects, and the installation of their libraries and applications. Each is a test folder in subjects/.
 */
import { execFileSync } from "node:child_process";
import { cpSync, existsSync, readdirSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";

/** A test folder with one known bug. */
export interface Subject {
  readonly name: string;
  /** Only a violation with this text shows the bug. */
  readonly message: string;
}

export const subjects: readonly Subject[] = [
  { name: "payment", message: "an invoice is paid twice" },
  { name: "job", message: "an order is credited twice" },
  { name: "lock", message: "the room is booked twice" },
  { name: "signup", message: "a registered user is lost" },
  { name: "export", message: "an export is never finished" },
  { name: "miniflux", message: "the right password is refused" },
  { name: "kinto", message: "TypeError: format requires a mapping" },
];

const pythonPackages = [
  "kinto[postgresql]==26.5.0",
  "logging-color-formatter==1.1.0",
  "psycopg2-binary==2.9.13",
  "redis==8.2.1",
  "sqlalchemy==2.1.10",
];
const nodePackages = ["ioredis@6.2.0", "pg@8.23.1"];
const goProgram = "miniflux.app/v2@v2.3.5";

/** Copies the subjects into the folder, and installs what they need, unless that is done. Returns their `PATH`. */
export function installSubjects(folder: string): string {
  const postgres = readdirSync("/usr/lib/postgresql").map((version) => `/usr/lib/postgresql/${version}/bin`);
  const [bin, marker] = [join(folder, "venv/bin"), join(folder, "installed")];
  if (!existsSync(marker)) {
    const env = { ...process.env, GOBIN: bin, CGO_ENABLED: "0" };
    const run = (program: string, ...args: string[]) =>
      execFileSync(program, args, { cwd: folder, env, stdio: ["ignore", 2, 2] });
    cpSync(join(import.meta.dirname, "subjects"), folder, { recursive: true });
    run("/usr/bin/python3", "-m", "venv", "--without-pip", "venv");
    run("pip", "--quiet", "--python", join(bin, "python3"), "install", ...pythonPackages);
    run("npm", "install", "--ignore-scripts", "--no-audit", "--prefix", folder, ...nodePackages);
    run("go", "install", goProgram);
    writeFileSync(marker, "");
  }
  return [bin, ...postgres, dirname(process.execPath), "/usr/bin", "/bin"].join(":");
}
