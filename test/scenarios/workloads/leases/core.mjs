// The lock of sim/examples/lease as a core, with the same model and the same setting.
import { coreStore, setting } from "faultline";
import example from "../../../../sim/examples/lease/lock.ts";

const renews = setting("restart", ["renews", "revokes"]) === "renews";
const leaseMs = 500;

function start(host) {
  const file = host.file("locks");
  file.syncNow();
  const [locks, grantedAt, startedAt] = [new Map(file.read()), new Map(), host.now()];
  const mayBeHeld = (key) => host.now() - (grantedAt.get(key) ?? startedAt) < leaseMs;
  const save = (key, lock) => {
    locks.set(key, lock);
    file.append([key, lock]);
    file.syncNow();
  };
  return {
    acquire(key) {
      const { token = 0, value } = locks.get(key) ?? {};
      if (token > 0 && mayBeHeld(key)) return null;
      save(key, { token: token + 1, value });
      grantedAt.set(key, host.now());
      return token + 1;
    },
    write(key, [token, value]) {
      const isHeld = mayBeHeld(key) && (grantedAt.has(key) || renews) && token === locks.get(key)?.token;
      if (isHeld) save(key, { token, value });
      return isHeld;
    },
    read: (key) => locks.get(key)?.value ?? null,
  };
}

const calls = Object.entries(example.model.calls).map(([name, call]) => [
  name,
  { ...call, run: (client, key, input) => client.call([name, key, input]) },
]);

export default coreStore({
  nodes: 1,
  failoverMs: 300,
  promises: [],
  except: { repeatedRequest: "clients do not retry" },
  core: { start, receive() {}, request: (node, [name, key, input]) => node[name](key, input) },
  model: { ...example.model, calls: Object.fromEntries(calls) },
});
