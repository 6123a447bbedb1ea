import { AsyncLocalStorage } from "node:async_hooks";
import { channel, subscribe, unsubscribe } from "node:diagnostics_channel";
import { EventEmitter, once } from "node:events";
import { monitorEventLoopDelay } from "node:perf_hooks";
import { setTimeout } from "node:timers/promises";
import { getHeapStatistics } from "node:v8";
import threads from "node:worker_threads";

const failure = (work) => { try { work(); } catch (error) { return error.name; } };
const { port1, port2 } = new MessageChannel();
const sent = { map: new Map([[1, 2n]]) };
port1.postMessage(sent);
sent.map.clear();
console.log(port2.hasRef(), port2 instanceof threads.MessagePort, await once(port2, "message"), port2.hasRef());
console.log(failure(() => port1.postMessage(() => {})), failure(() => port1.postMessage(0, [port1])));
const [bytes, inner] = [new ArrayBuffer(2), new threads.MessageChannel()];
inner.port2.onmessageerror = () => {};
console.log(failure(() => port1.postMessage({ port: inner.port2 })) !== undefined);
structuredClone(inner.port1, { transfer: [inner.port1] }).postMessage("early", null);
port1.postMessage({ bytes, list: [inner.port2] }, [bytes, inner.port2]);
const { data, ports } = await new Promise((resolve) => { port2.onmessage = resolve; });
console.log(bytes.byteLength, data.bytes.byteLength, data.list[0] === ports[0], threads.receiveMessageOnPort(ports[0]));
port2.on("message", (value) => console.log("got", value));
port1.postMessage(1);
port1.postMessage(2);
port1.close();
await once(port2, "close");

const [a, b, other] = ["room", "room", "other"].map((name) => new BroadcastChannel(name));
a.onmessage = other.onmessage = () => console.log("never");
a.postMessage(["to b"]);
console.log(b.name, (await once(b, "message"))[0].data);
a.close();
b.close();
other.unref();
console.log(failure(() => a.postMessage(1)));

const [storage, hear] = [new AsyncLocalStorage(), (message, name) => console.log(message, name)];
subscribe("topic", hear);
channel("topic").bindStore(storage, (message) => message + 1);
channel("topic").runStores(1, () => console.log(storage.getStore()));
console.log(unsubscribe("topic", hear), unsubscribe("topic", hear));
const delays = monitorEventLoopDelay({ resolution: 2 });
console.log(delays.enable(), delays.enable(), getHeapStatistics().heap_size_limit > process.memoryUsage().heapUsed);
// A single interval can be short, if the tick before it came late.
while (delays.count < 3) await setTimeout(5);
console.log(delays.disable(), delays.max > 1e6);

new EventEmitter().setMaxListeners(1).on("a", hear).on("a", hear);
console.log((await once(process, "warning"))[0].name);
const late = Promise.reject(new Error("late"));
await once(process, "unhandledRejection");
await setTimeout(1);
late.catch(() => {});
console.log((await once(process, "rejectionHandled"))[0] === late);
