/*
 * What the name in an import says about its package.
 */

/** Packages that find and load native code. */
export const nativeLoaders =
  /^(?:bindings|node-gyp-build(?:-optional-packages)?|(?:@mapbox\/)?node-pre-gyp|require-addon|koffi|ffi-napi)$/;

/** Native packages that others use only if they are installed. The simulator hides them. */
export const accelerators =
  /^(?:bufferutil|utf-8-validate|pg-native|msgpackr-extract|cpu-features|hiredis|sse4_crc32)$/;

/** Returns `@scope/name` for `@scope/name/file.js`. */
export const packageNameOf = (specifier: string): string => /^(?:@[^/]+\/)?[^/]+/.exec(specifier)?.[0] ?? specifier;

/** Whether the import loads native code. */
export const isNative = (specifier: string): boolean =>
  specifier.endsWith(".node") || nativeLoaders.test(packageNameOf(specifier));
