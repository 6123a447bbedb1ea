import { once } from "node:events";
import { createServer } from "node:http";

const server = createServer((request, response) => request.pipe(response.setHeader("type", request.headers["content-type"])));
await once(server.listen(0, "127.0.0.1"), "listening");
const body = new FormData();
body.set('a"\n', "b\nc");
body.set("file", new Blob(["text"]), "a\n.txt");
const response = await fetch(`http://127.0.0.1:${server.address().port}`, { method: "POST", body });
console.log(JSON.stringify([response.headers.get("type"), await response.text()]).replace(/\d{12}/g, "N"));
server.close();
