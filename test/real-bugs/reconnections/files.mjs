// The data of a server: one synced file for each key.
import fs from "node:fs";

const { DIRECTORY } = process.env;
const folder = fs.openSync(DIRECTORY, "r");
// A kill may have left a rename without its sync.
fs.fsyncSync(folder);

export const fileOf = (key) => `${DIRECTORY}/${encodeURIComponent(key)}`;

export function save(key, value) {
  fs.writeFileSync(`${DIRECTORY}/.new`, value, { flush: true });
  fs.renameSync(`${DIRECTORY}/.new`, fileOf(key));
  fs.fsyncSync(folder);
}
