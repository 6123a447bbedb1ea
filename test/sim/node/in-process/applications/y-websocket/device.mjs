// y-websocket stores nothing, so the device replaces one file with its whole document.
// The mode "unsynced" acknowledges a rename that is not on the disk.
import fs from "node:fs";
import { WebsocketProvider } from "y-websocket";
import * as Y from "yjs";
import { serve } from "../serve.mjs";

const { DIRECTORY, SERVER, MODE } = process.env;
const [file, folder] = [`${DIRECTORY}/document`, fs.openSync(DIRECTORY, "r")];
const doc = new Y.Doc();
const [map, text] = [doc.getMap("map"), doc.getText("text")];
if (fs.existsSync(file)) Y.applyUpdate(doc, fs.readFileSync(file));

new WebsocketProvider(SERVER, "room", doc);

serve({
  reads: { get: (key) => map.get(key), text: () => text.toString() },
  edits: {
    set: (key, value) => map.set(key, value),
    remove: (key) => map.delete(key),
    insert: (random) => text.insert(random % (text.length + 1), (random % 36).toString(36)),
    erase: (random) => text.length > 0 && text.delete(random % text.length, 1),
  },
  save() {
    fs.writeFileSync(`${file}.new`, Y.encodeStateAsUpdate(doc), { flush: true });
    fs.renameSync(`${file}.new`, file);
    if (MODE !== "unsynced") fs.fsyncSync(folder);
  },
});
