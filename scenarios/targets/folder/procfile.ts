/*
 * Reads a Procfile: the services of a folder, and the order of their first starts.
 */

import { didYouMean } from "../../similar-names.ts";
import { isReservedName, type Service } from "./folder.ts";

type Problem = { readonly problem: string };

/** A line as it is written. Its number counts from 1. */
interface Line extends Pick<Service, "name" | "line"> {
  readonly number: number;
  readonly options: readonly string[];
}

const servicesMax = 32;

const isTask = ({ options }: Line): boolean => options.includes("task");
const awaitedBy = ({ options }: Line): string[] => options.flatMap((option) => option.split(/[\s+]+/).slice(1));

/** A problem begins with the number of its line. */
export function readProcfile(text: string): readonly Service[] | Problem {
  const lines: Line[] = [];
  for (const [position, written] of text.split(/\r\n?|\n/).entries()) {
    if (/^\s*(?:#|$)/.test(written)) continue;
    const [, name, list, line] = /^([^\s:(]+)\s*(?:\(([^)]*)\))?\s*:\s*(.+)$/.exec(written.trim()) ?? [];
    if (name === undefined || line === undefined) {
      const remedy = 'write "name: command" or "name (task, after other): command" on one line';
      return { problem: `${position + 1}: this is no service; ${remedy}` };
    }
    lines.push({ number: position + 1, name, line, options: list?.split(",").map((it) => it.trim()) ?? [] });
  }
  for (const [position, line] of lines.entries()) {
    const problem = problemOfService(line, lines.slice(0, position)) ?? problemOfOptions(line, lines);
    if (problem !== undefined) return { problem: `${line.number}: ${problem}` };
  }
  return lines.every(isTask)
    ? { problem: '1: it has no service; add a line "name: command", or remove the file' }
    : lines.map((line) => serviceOf(line, lines));
}

/** The fields enter the hash of a folder, so a plain line gets no further ones. */
function serviceOf(written: Line, all: readonly Line[]): Service {
  const after = all
    .filter(({ name }) => awaitedBy(written).includes(name))
    .map((other) => ({ name: other.name, until: isTask(other) ? ("done" as const) : ("up" as const) }));
  const { name, line } = written;
  return { name, line, ...(isTask(written) && { isTask: true }), ...(after.length > 0 && { after }) };
}

function problemOfService({ name, line }: Line, earlier: readonly Line[]): string | undefined {
  if (!/^[a-z][\w-]{0,62}$/i.test(name))
    return `"${name}" is no host name; begin with a letter, and use letters, digits and hyphens`;
  const host = name.toLowerCase();
  if (isReservedName(name)) return `the name ${name} is reserved; choose another`;
  if (earlier.some((it) => it.name.toLowerCase() === host)) return `the name ${name} is used twice; choose another`;
  if (line.endsWith("\\"))
    return "a command cannot continue on the next line; join the lines, or move them to a script";
  if (line.endsWith("&")) return `${name} must stay in the foreground; remove the &`;
  return earlier.length < servicesMax ? undefined : `at most ${servicesMax} services are possible; remove one`;
}

function problemOfOptions(line: Line, all: readonly Line[]): string | undefined {
  const wrong = line.options.find((option) => !/^(?:task$|after\s+\S)/.test(option));
  if (wrong !== undefined) return `"${wrong}" is no option; write (task), (after db) or (task, after db queue)`;
  const names = all.map(({ name }) => name);
  const unknown = awaitedBy(line).find((name) => !names.includes(name));
  if (unknown !== undefined)
    return `${line.name} waits for "${unknown}", which is no service; ${didYouMean(unknown, names, `name one of ${names.join(", ")}`)}`;
  const paths = new Map([[line, line.name]]);
  for (const [from, path] of paths) {
    for (const next of all.filter(({ name }) => awaitedBy(from).includes(name))) {
      if (next === line) return `${line.name} can never start: ${path} after ${line.name}; remove one of these waits`;
      if (!paths.has(next)) paths.set(next, `${path} after ${next.name}`);
    }
  }
  return undefined;
}

const [firstPort, portStep] = [5_000, 100];

/** Follows Foreman and Heroku: each line gets its own `$PORT`, and the line `release` runs once. */
export const asProcessTypes = (services: readonly Service[]): Service[] =>
  services.map((service, position) => {
    const offset = portStep * services.slice(0, position).filter(({ name }) => name !== "release").length;
    // Only the first process gets the signal of a shutdown, and dash would keep that place for itself.
    const isSimple = !/[;&|()`]|^(?:exec|\.) |^\w+=/.test(service.line.replace(/'[^']*'|"[^"]*"/g, ""));
    return {
      ...service,
      line: `export PORT=$((\${PORT:-${firstPort}} + ${offset})); ${isSimple ? "exec " : ""}${service.line}`,
      ...(service.name === "release" && { isTask: true }),
    };
  });
