/*
 * Finds the running etcd or member of Faultline on a host, and the systemd unit to which it belongs.
 */
import { posix } from "node:path";
import { OptionError } from "../../../cluster/cluster-error.ts";
import { ask, type Host } from "./host.ts";

export interface ServerProcess {
  /** Without `.service`. */
  readonly unit: string;
  readonly words: readonly string[];
  /** The variables that begin with ETCD_, each as NAME=VALUE. */
  readonly variables: readonly string[];
  readonly directory: string;
  /** The short id of its container; empty outside one. */
  readonly container: string;
}

const answersPerProcess = 6;
const scan = `
command -v systemctl >/dev/null || { echo "the host has no systemd; write the nodes file with your own commands" >&2; exit 1; }
for file in $(grep -ls etcd /proc/[0-9]*/cmdline); do
  process=\${file%/cmdline}
  unit=$(sed -nE '/\\/user@/d; s,^(0:|[0-9]+:name=systemd):.*/([^/]+)\\.service$,\\2,p' "$process/cgroup" | head -n 1)
  printf %s "$unit" | answer
  systemctl show -p MainPID -- "$unit.service" | grep -x "MainPID=\${process##*/}" | answer
  cat "$file" | answer
  grep -az ^ETCD_ "$process/environ" | answer
  readlink "$process/cwd" | answer
  grep -Eo '[0-9a-f]{64}' "$process/cgroup" | head -c 12 | answer
done`;

/** @param wanted the value of --unit @throws OptionError unless exactly one unit fits */
export async function findServer(host: Host, wanted: string | undefined): Promise<ServerProcess> {
  const refuse = (problem: string) => new OptionError(`${host.login}: ${problem}`);
  const servers = processesIn(await ask(host, scan)).filter(({ words }) => isServer(words));
  if (servers.length === 0) {
    throw refuse("neither etcd nor Faultline's member runs there; start it, or give the login of a running member");
  }
  const inUnits = servers.filter(({ unit }) => /^\w[\w.:@-]*$/.test(unit));
  if (inUnits.length === 0) {
    const containers = servers.flatMap(({ container }) => container || []).join(", ");
    const place = containers === "" ? "there, but not as a service of systemd" : `in the container ${containers}`;
    throw refuse(`etcd runs ${place}; write the nodes file with your own commands, as in the manual's nodes-files.md`);
  }
  const units = [...new Set(inUnits.map(({ unit }) => unit))].join(", ");
  const [found, ...others] = inUnits.filter(({ unit }) => [undefined, unit, `${unit}.service`].includes(wanted));
  if (found === undefined) throw refuse(`no etcd runs in the unit "${wanted}"; give --unit one of: ${units}`);
  if (others.some(({ unit }) => unit !== found.unit))
    throw refuse(`several units run etcd; give --unit one of: ${units}`);
  if (others.length > 0)
    throw refuse(`${found.unit} runs several members; write the nodes file with your own commands`);
  // A server that was started by hand can belong to the unit of sshd or cron, which a drill must not kill.
  if (!found.isMain && wanted === undefined) {
    throw refuse(`etcd is not the main process of its unit; if a drill may kill that whole unit, add --unit ${units}`);
  }
  return found;
}

const processesIn = (answers: readonly string[]): (ServerProcess & { readonly isMain: boolean })[] =>
  Array.from({ length: answers.length / answersPerProcess }, (_, position) => {
    const [unit = "", main, words = "", variables = "", directory = "", container = ""] = answers.slice(
      position * answersPerProcess,
    );
    return {
      unit,
      isMain: main !== "",
      words: words.split("\0"),
      variables: variables.split("\0"),
      directory,
      container,
    };
  });

function isServer(words: readonly string[]): boolean {
  const [program = "", ...rest] = words.map((word) => posix.basename(word));
  if (/^node(?:js)?$/.test(program)) return /(?:^| )faultline(?:-|(?:\.m?js)? )etcd\b/.test(rest.join(" "));
  return /^etcd(?:-?v?\d[\d.]*)?$/.test(program) && !["gateway", "grpc-proxy"].includes(rest[0] ?? "");
}
