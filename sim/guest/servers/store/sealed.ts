/*
 * Encrypts the entries of the cache that may contain secrets, because a CI system may publish its cache.
 */

import { createCipheriv, createDecipheriv, createHmac, randomBytes, randomUUID } from "node:crypto";
import { getEnvironmentData, setEnvironmentData } from "node:worker_threads";

const algorithm = "aes-256-gcm";
const [nonceBytes, tagBytes] = [12, 16];
const secretName = "faultline secret of the command";

/** Only the threads of this command know it. They inherit it at their start. */
export const commandSecret = String(getEnvironmentData(secretName) ?? randomUUID());
setEnvironmentData(secretName, commandSecret);

/** The name of an entry may be a plain hash of the same secret. */
const keyOf = (secret: string): Buffer => createHmac("sha256", "key").update(secret).digest();

/** Returns the nonce, the encrypted bytes and their tag. */
export function sealed(bytes: Buffer, secret: string): Buffer {
  const nonce = randomBytes(nonceBytes);
  const cipher = createCipheriv(algorithm, keyOf(secret), nonce);
  return Buffer.concat([nonce, cipher.update(bytes), cipher.final(), cipher.getAuthTag()]);
}

/** Returns undefined if the bytes are damaged, or belong to another secret. */
export function unsealed(bytes: Buffer, secret: string): Buffer | undefined {
  if (bytes.length < nonceBytes + tagBytes) return undefined;
  const decipher = createDecipheriv(algorithm, keyOf(secret), bytes.subarray(0, nonceBytes));
  const plain = decipher.setAuthTag(bytes.subarray(-tagBytes)).update(bytes.subarray(nonceBytes, -tagBytes));
  try {
    decipher.final();
  } catch (error) {
    if (!String(error).includes("unable to authenticate")) throw error;
    return undefined;
  }
  return plain;
}
