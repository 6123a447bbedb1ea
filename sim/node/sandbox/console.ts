/*
 * A console whose lines go to a function.
 */
import { Console } from "node:console";
import { Writable } from "node:stream";

export function consoleOf(onLine: (line: string) => void): Console {
  const write = (chunk: Buffer, _encoding: string, done: () => void): void => {
    onLine(String(chunk).replace(/\n$/, ""));
    done();
  };
  return new Console(new Writable({ write }));
}
