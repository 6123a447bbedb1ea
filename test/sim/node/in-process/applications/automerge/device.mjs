import fs from "node:fs";
import * as Automerge from "@automerge/automerge";
import { ImmutableString, Repo } from "@automerge/automerge-repo";
import { WebSocketClientAdapter } from "@automerge/automerge-repo-network-websocket";
import { NodeFSStorageAdapter } from "@automerge/automerge-repo-storage-nodefs";
import { serve } from "../serve.mjs";

const { DIRECTORY, SERVER } = process.env;
const docId = "4NMNnkMhL8jXrdJ9jamS58PAVdXu";
const repo = new Repo({ network: [new WebSocketClientAdapter(SERVER)], storage: new NodeFSStorageAdapter(DIRECTORY) });

/** All devices begin with the same change, so that they share the map and the text. */
async function create() {
  const first = Automerge.change(Automerge.init("00"), { time: 0 }, (doc) => Object.assign(doc, { map: {}, text: "" }));
  const handle = repo.import(Automerge.save(first), { docId });
  await repo.flush();
  fs.writeFileSync(`${DIRECTORY}/created`, "");
  return handle;
}
const handle = await (fs.existsSync(`${DIRECTORY}/created`) ? repo.find(docId) : create());
const splice = (doc, ...args) => Automerge.splice(doc, ["text"], ...args);

serve({
  reads: { get: (key) => handle.doc().map[key]?.toString(), text: () => handle.doc().text },
  edits: {
    set: (key, value) => handle.change(({ map }) => { map[key] = new ImmutableString(value); }),
    remove: (key) => handle.change(({ map }) => { delete map[key]; }),
    insert: (random) => handle.change((doc) => splice(doc, random % (doc.text.length + 1), 0, (random % 36).toString(36))),
    erase: (random) => handle.change((doc) => doc.text.length > 0 && splice(doc, random % doc.text.length, 1)),
  },
  save: () => repo.flush(),
});
