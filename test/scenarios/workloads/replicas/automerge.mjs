/*
 * A map of the package @automerge/automerge, which only a long test installs.
 */
import * as Automerge from "@automerge/automerge";
import { serve } from "./replica.mjs";

let doc = Automerge.init();

function write(key, value) {
  const heads = Automerge.getHeads(doc).join();
  doc = Automerge.change(doc, (map) => {
    if (value === null) delete map[key];
    else map[key] = new Automerge.ImmutableString(value);
  });
  if (Automerge.getHeads(doc).join() === heads) return {};
  return { update: Buffer.from(Automerge.getLastLocalChange(doc)).toString("base64") };
}

serve({
  apply(update) {
    [doc] = Automerge.applyChanges(doc, [new Uint8Array(Buffer.from(update, "base64"))]);
  },
  calls: { read: (key) => ({ result: doc[key]?.toString() }), write },
});
