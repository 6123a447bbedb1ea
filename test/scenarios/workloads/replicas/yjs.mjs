/*
 * A Y.Map and a Y.Text of the package yjs, which only a long test installs.
 */
import * as Y from "yjs";
import { serve } from "./replica.mjs";

const doc = new Y.Doc();
const [map, text] = [doc.getMap("map"), doc.getText("text")];

function change(edit) {
  let update;
  const keep = (bytes) => {
    update = Buffer.from(bytes).toString("base64");
  };
  doc.on("update", keep);
  edit();
  doc.off("update", keep);
  return { update };
}

serve({
  apply: (update) => Y.applyUpdate(doc, Buffer.from(update, "base64")),
  calls: {
    read: (key) => ({ result: map.get(key) }),
    write: (key, value) => change(() => (value === null ? map.delete(key) : map.set(key, value))),
    text: () => ({ result: text.toString() }),
    insert: (number) => change(() => text.insert(number % (text.length + 1), (number % 36).toString(36))),
    erase: (number) => change(() => text.length > 0 && text.delete(number % text.length, 1)),
  },
});
