/*
 * The functions and objects of Node that a node may use as they are. Each only computes, or reaches the world through
 * a part that is replaced. All others end the run when they are used, so those of a later release of Node do too.
 */

import { isBuiltin } from "node:module";
import process from "node:process";
import { probed } from "../internals/probe.ts";

const withSync = (names: string): string => names.replace(/\w+/g, "$& $&Sync");
const ofFunctions = "length name prototype";
const fileCalls = `access appendFile chmod chown copyFile glob lchmod lchown link lstat lutimes mkdir mkdtemp
  mkdtempDisposable mkstemp open readdir readFile readlink realpath rename rm rmdir stat statfs symlink truncate unlink utimes writeFile`;
const assertions = `${ofFunctions} fail AssertionError ok equal notEqual deepEqual notDeepEqual deepStrictEqual
  notDeepStrictEqual strictEqual notStrictEqual throws rejects doesNotThrow doesNotReject ifError match doesNotMatch
  strict partialDeepStrictEqual Assert`;
const paths = `resolve normalize isAbsolute join relative toNamespacedPath dirname basename extname format parse
  matchesGlob win32 posix _makeLong`;
const webStreams = `ReadableStream ReadableStreamDefaultReader ReadableStreamBYOBReader ReadableStreamBYOBRequest
  ReadableByteStreamController ReadableStreamDefaultController TransformStream TransformStreamDefaultController
  WritableStream WritableStreamDefaultWriter WritableStreamDefaultController ByteLengthQueuingStrategy
  CountQueuingStrategy TextEncoderStream TextDecoderStream CompressionStream DecompressionStream`;
const codecs =
  "Deflate Inflate Gzip Gunzip DeflateRaw InflateRaw Unzip BrotliCompress BrotliDecompress ZstdCompress ZstdDecompress";
const typeTests = `External Date ArgumentsObject BigIntObject BooleanObject NumberObject StringObject SymbolObject
  NativeError RegExp AsyncFunction GeneratorFunction GeneratorObject Promise Map Set MapIterator SetIterator WeakMap WeakSet
  ArrayBuffer DataView SharedArrayBuffer Proxy ModuleNamespaceObject AnyArrayBuffer BoxedPrimitive ArrayBufferView
  TypedArray KeyObject CryptoKey`;
const typedArrays = `Uint8Array Uint8ClampedArray Uint16Array Uint32Array Int8Array Int16Array Int32Array Float16Array
  Float32Array Float64Array BigInt64Array BigUint64Array`;

/** By the name of the module. Numbers and strings need no entry. */
const ofModules: Readonly<Record<string, string>> = {
  assert: assertions,
  "assert/strict": assertions,
  buffer: `Buffer transcode isUtf8 isAscii isLatin1 btoa atob constants INSPECT_MAX_BYTES Blob
    resolveObjectURL File`,
  constants: "",
  crypto: `${withSync("argon2 checkPrime generateKey generateKeyPair generatePrime hkdf pbkdf2 randomFill scrypt")}
    createECDH ECDH createCipheriv createDecipheriv createHash createHmac createMac getMacs parsePKCS12 createPrivateKey createPublicKey
    createSecretKey createSign createVerify decapsulate diffieHellman getCipherInfo getCiphers getCurves getFips getHashes
    hash privateDecrypt privateEncrypt publicDecrypt randomBytes randomInt randomUUID randomUUIDv7 secureHeapUsed sign
    timingSafeEqual verify Certificate Cipheriv Decipheriv Hash Hmac KeyObject Sign Verify X509Certificate
    constants fips getRandomValues prng pseudoRandomBytes rng subtle webcrypto`,
  events: `${ofFunctions} addAbortListener once on getEventListeners getMaxListeners EventEmitter captureRejections
    EventEmitterAsyncResource defaultMaxListeners setMaxListeners init listenerCount`,
  fs: `${withSync(`${fileCalls} close exists fchmod fchown fdatasync fstat fsync ftruncate futimes read readv write writev`)}
    createReadStream createWriteStream watch Dirent Stats ReadStream WriteStream FileReadStream FileWriteStream
    Utf8Stream _toUnixTimestamp constants promises`,
  "fs/promises": `${fileCalls} watch constants`,
  http: `_connectionListener METHODS STATUS_CODES Agent ClientRequest IncomingMessage OutgoingMessage Server
    ServerResponse createServer validateHeaderName validateHeaderValue isValidHeaderName isValidHeaderValue get request
    setMaxIdleHTTPParsers maxHeaderSize globalAgent WebSocket CloseEvent MessageEvent websocketMask websocketUnmask`,
  http2: `connect constants createServer getDefaultSettings getPackedSettings getUnpackedSettings performServerHandshake
    Http2ServerRequest Http2ServerResponse`,
  net: `_normalizeArgs BlockList SocketAddress connect createConnection createServer isIP isIPv4
    isIPv6 Server Socket Stream getDefaultAutoSelectFamily setDefaultAutoSelectFamily
    getDefaultAutoSelectFamilyAttemptTimeout setDefaultAutoSelectFamilyAttemptTimeout`,
  path: paths,
  "path/posix": paths,
  "path/win32": paths,
  punycode: "ucs2 decode encode toASCII toUnicode",
  querystring: "unescapeBuffer unescape escape stringify encode parse decode",
  readline: "Interface clearLine clearScreenDown createInterface cursorTo emitKeypressEvents moveCursor promises",
  "readline/promises": "Interface Readline createInterface",
  stream: `${ofFunctions} isDestroyed isDisturbed isErrored isReadable isWritable Readable Writable Duplex Transform
    PassThrough duplexPair pipeline addAbortSignal finished destroy compose setDefaultHighWaterMark
    getDefaultHighWaterMark promises Stream _isArrayBufferView _isUint8Array _uint8ArrayToBuffer`,
  "stream/consumers": "arrayBuffer blob buffer bytes text json",
  "stream/promises": "finished pipeline",
  "stream/web": `${webStreams} ReadableStreamTee`,
  string_decoder: "StringDecoder",
  url: `Url parse resolve resolveObject format URL URLPattern URLSearchParams domainToASCII domainToUnicode pathToFileURL
    fileURLToPath fileURLToPathBuffer urlToHttpOptions`,
  util: `_errnoException _exceptionWithHostPort _extend aborted callbackify convertProcessSignalToExitCode debug debuglog
    deprecate diff format formatWithOptions getCallSites getSystemErrorMap getSystemErrorMessage
    getSystemErrorName inherits inspect isArray isDeepStrictEqual isPartialDeepStrictEqual
    markPromiseAsHandled parseArgs parseEnv promisify stripVTControlCharacters styleText toUSVString
    transferableAbortController transferableAbortSignal types MIMEParams MIMEType TextDecoder TextEncoder`,
  "util/types": `${typeTests} ${typedArrays}`.replace(/\w+/g, "is$&"),
  zlib: `${codecs.replace(/\w+/g, "$& create$&")} ${withSync(codecs.replace(/\b\w/g, (first) => first.toLowerCase()))}
    crc32 crc32c constants codes`,
};

/** globals.ts replaces those that would reach the world. Without an option of Node, `localStorage` is undefined. */
const globals = `Object Function Array Number parseFloat parseInt Boolean String Symbol Date Promise RegExp Error
  AggregateError EvalError RangeError ReferenceError SyntaxError TypeError URIError SuppressedError globalThis JSON Math
  Intl Temporal ArrayBuffer SharedArrayBuffer DataView ${typedArrays} Map Set WeakMap WeakSet WeakRef FinalizationRegistry
  BigInt Proxy Reflect Iterator DisposableStack AsyncDisposableStack Atomics WebAssembly decodeURI decodeURIComponent
  encodeURI encodeURIComponent escape unescape eval isFinite isNaN console process global Buffer setTimeout clearTimeout
  setInterval clearInterval setImmediate clearImmediate queueMicrotask structuredClone atob btoa URL URLPattern
  URLSearchParams DOMException QuotaExceededError AbortController AbortSignal Event EventTarget CustomEvent CloseEvent
  ErrorEvent MessageEvent MessagePort MessageChannel BroadcastChannel PerformanceObserver WebSocket
  TextEncoder TextDecoder ${webStreams} Blob File performance Performance
  PerformanceEntry PerformanceMark PerformanceMeasure PerformanceObserverEntryList PerformanceResourceTiming fetch
  FormData Headers Request Response crypto Crypto CryptoKey SubtleCrypto navigator Navigator Storage localStorage gc`;
/** The objects among these that have members with a way to the world. */
const ofNamespaces: readonly (readonly [prefix: string, host: object, known: string])[] = [
  ["AbortSignal.", AbortSignal, `${ofFunctions} abort any timeout`],
  ["Atomics.", Atomics, "load store add sub and or xor exchange compareExchange isLockFree notify pause"],
  ["Temporal.Now.", Temporal.Now, "instant timeZoneId plainDateTimeISO zonedDateTimeISO plainDateISO plainTimeISO"],
  ["URL.", URL, `${ofFunctions} parse canParse createObjectURL revokeObjectURL`],
  [
    "WebAssembly.",
    Reflect.get(globalThis, "WebAssembly"),
    `compile validate instantiate Module Instance Table Memory Global Tag JSTag Exception CompileError LinkError
      RuntimeError Suspending promising SuspendError`,
  ],
];
const ofWebCrypto = "constructor subtle getRandomValues randomUUID";
const ofSubtle = `constructor encrypt decrypt sign verify digest generateKey deriveKey deriveBits importKey exportKey wrapKey
  unwrapKey getPublicKey decapsulateBits decapsulateKey`;

/** The names of all other members that are not plain numbers, strings and the like. */
function unknownAmong(members: object, known: string): readonly string[] {
  const names = new Set(known.split(/\s+/));
  return Object.entries(Object.getOwnPropertyDescriptors(members))
    .filter(([name, { value, get }]) => !names.has(name) && (get !== undefined || Object(value) === value))
    .map(([name]) => name);
}

/** Undefined for a module of which a node gets only single parts. */
export function unknownMembersOf(name: string, module: object): readonly string[] | undefined {
  const known = ofModules[name];
  return known === undefined ? undefined : unknownAmong(module, known);
}

/** Members that a node must not use, in an object of which it gets no copy. */
export interface SharedUnknown {
  readonly host: object;
  /** Precedes the name of a member in a message. */
  readonly prefix: string;
  readonly names: readonly string[];
}

/** These are functions, or properties of other modules. */
const sharedModules =
  "assert assert/strict events stream stream/promises readline/promises path/posix path/win32 util/types";

/** Call it first before the client of a store file has run, because its packages may add members. @throws NodeReleaseError */
export const sharedUnknowns = probed("the built-in modules", (): readonly SharedUnknown[] => {
  // A preloaded package can keep its state in a global, and the same package in a node expects to find it. Node's own
  // globals are configurable and have plain names. Its namespaces, such as `Intl`, are capitalized and not enumerable.
  const isOfPackage = (name: string): boolean => {
    const { configurable, enumerable, value } = Reflect.getOwnPropertyDescriptor(globalThis, name) ?? {};
    return (
      !configurable || /[^a-z\d]/i.test(name) || (typeof value === "object" && (enumerable || /^[a-z]/.test(name)))
    );
  };
  // `node -e` has a global for each module, and reading it would load that module.
  const ofNode = unknownAmong(globalThis, globals).filter((name) => !isOfPackage(name) && !isBuiltin(name));
  const { subtle } = crypto;
  const all = [
    ...sharedModules.split(" ").map((name) => {
      const host: object = Object(process.getBuiltinModule(name));
      return { host, prefix: `${name}.`, names: unknownMembersOf(name, host) ?? [] };
    }),
    ...ofNamespaces.map(([prefix, host, known]) => ({ host, prefix, names: unknownAmong(host, known) })),
    { host: globalThis, prefix: "", names: ofNode },
    { host: crypto, prefix: "crypto.", names: unknownAmong(Object.getPrototypeOf(crypto), ofWebCrypto) },
    { host: subtle, prefix: "crypto.subtle.", names: unknownAmong(Object.getPrototypeOf(subtle), ofSubtle) },
  ];
  for (const { host, prefix, names } of all) {
    const fixed = names.find((name) => Reflect.getOwnPropertyDescriptor(host, name)?.configurable === false);
    if (fixed !== undefined) throw new Error(`${prefix}${fixed} is unknown, and cannot be replaced`);
  }
  return all;
});
