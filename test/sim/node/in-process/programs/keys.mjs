import crypto from "node:crypto";
import fs from "node:fs";
import { promisify } from "node:util";

// The digest of the run covers each file, so all that is kept must repeat.
const keep = (bytes) => (fs.appendFileSync("kept", Buffer.from(bytes)), bytes);
const { subtle } = crypto;
const data = Buffer.from("data");
const curves = ["P-256", "secp384r1", "P-521", "secp256k1"].map((namedCurve) => ["ec", { namedCurve }]);
for (const [type, options] of [["ed25519"], ["ed448"], ["rsa", { modulusLength: 1025 }], ...curves]) {
  const { publicKey, privateKey } = await promisify(crypto.generateKeyPair)(type, options);
  const pem = keep(privateKey.export({ format: "pem", type: "pkcs8" }));
  const hashes = type.startsWith("ed") ? [null] : ["sha1", "sha256", "sha512"];
  const verified = hashes.map((hash) => crypto.verify(hash, data, publicKey, keep(crypto.sign(hash, data, pem))));
  console.log(type, publicKey.asymmetricKeyDetails, verified);
  if (type !== "ec") continue;
  const plain = { key: privateKey, dsaEncoding: "ieee-p1363" };
  const signature = keep(crypto.createSign("RSA-SHA256").update("da").update("7461", "hex").sign(plain, "hex"));
  console.log(signature.length, crypto.verify("sha256", data, plain, Buffer.from(signature, "hex")));
  const reused = Buffer.from(data);
  const later = promisify(crypto.sign)(null, reused, privateKey);
  reused.fill(0);
  console.log(crypto.verify(null, data, publicKey, keep(await later)));
}
for (const type of ["x25519", "x448"]) {
  const [a, b] = [crypto.generateKeyPairSync(type), crypto.generateKeyPairSync(type)];
  console.log(keep(crypto.diffieHellman({ ...a, publicKey: b.publicKey })).equals(crypto.diffieHellman({ ...b, publicKey: a.publicKey })));
}
const [a, b] = [crypto.createECDH("secp224r1"), crypto.createECDH("secp224r1")];
console.log(a.generateKeys("hex", "compressed").length, keep(a.computeSecret(b.generateKeys())).equals(b.computeSecret(a.getPublicKey())));
console.log(keep((await promisify(crypto.generateKey)("hmac", { length: 123 })).export()).length);
const encodings = { publicKeyEncoding: { format: "jwk" }, privateKeyEncoding: { format: "der", type: "pkcs8" } };
await new Promise((done) => crypto.generateKeyPair("ed25519", encodings, (error, open, secret) => done(console.log(error, open.crv, secret.length))));
for (const wrong of [() => crypto.generateKeySync("aes", { length: 1 }), () => crypto.generateKeyPairSync("rsa", {}), () => crypto.generateKeyPairSync("none")])
  try { wrong(); } catch (error) { console.log(error.code); }

const rsa = { name: "RSASSA-PKCS1-v1_5", modulusLength: 1024, publicExponent: new Uint8Array([1, 0, 1]), hash: "SHA-256" };
const signing = ["sign", "verify"];
for (const [algorithm, usages] of [
  [{ name: "AES-GCM", length: 256 }, ["encrypt"]], [{ name: "HMAC", hash: "SHA-512" }, signing], [rsa, signing], ["Ed25519", signing],
  [{ name: "ECDSA", namedCurve: "P-384", hash: "SHA-256" }, signing], [{ name: "ECDH", namedCurve: "P-256" }, ["deriveBits"]], ["X25519", ["deriveKey"]],
]) {
  const made = await subtle.generateKey(algorithm, true, usages);
  const { publicKey = made, privateKey = made } = made;
  keep(JSON.stringify(await subtle.exportKey("jwk", privateKey)));
  console.log(privateKey.algorithm.name, privateKey.algorithm.length, privateKey.usages, publicKey.usages, publicKey.type);
  if (usages === signing) console.log(await subtle.verify(algorithm, publicKey, keep(await subtle.sign(algorithm, privateKey, data)), data));
}
await subtle.generateKey("Ed25519", true, ["deriveBits"]).catch((error) => console.log(error.name));
