import { once } from "node:events";
import { createServer } from "node:http";

const server = createServer((request, response) => request.pipe(response.setHeader("type", request.headers["content-type"])));
await once(server.listen(0, "127.0.0.1"), "listening");
const body = new FormData();
body.set('a"\n', "b\nc");
body.set("file", new Blob(["text"]), "a\n.txt");
const response = await fetch(`http://127.0.0.1:${server.address().port}`, { method: "POST", body });
console.log(JSON.stringify([response.headers.get("type"), await response.text()]).replace(/\d{12}/g, "N"));
// The digest has the boundaries, also after Node has refilled its random bytes.
const typeOf = () => new Response(new FormData()).headers.get("content-type");
const types = new Set(Array.from({ length: 1_100 }, typeOf));
const request = new Request(response.url, { method: "POST", body, headers: { last: [...types].at(-1) } });
console.log(types.size > 1_000, (await (await fetch(request)).text()).length);
server.close();
