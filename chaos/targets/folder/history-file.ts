/*
 * The history that the commands of a drill append to their notes.
 */

import { closeSync, lstatSync, openSync, readSync } from "node:fs";
import { join } from "node:path";
import { StringDecoder } from "node:string_decoder";
import { type HistoryFile, historyName } from "../../../scenarios/targets/folder/history/lines.ts";

/** It follows no link, because a link means another place inside a machine. @param notes the real path of /notes */
export function historyFileIn(notes: string): HistoryFile {
  const path = join(notes, historyName);
  return {
    seesWrites: false,
    decoder: new StringDecoder(),
    readFrom(offset) {
      const status = lstatSync(path, { throwIfNoEntry: false });
      if (!status?.isFile() || status.size <= offset) return new Uint8Array();
      const [file, bytes] = [openSync(path, "r"), new Uint8Array(status.size - offset)];
      try {
        return bytes.subarray(0, readSync(file, bytes, 0, bytes.length, offset));
      } finally {
        closeSync(file);
      }
    },
  };
}
