/*
 * The part of WebAssembly's API that the host uses. TypeScript declares that API only together with a browser's.
 */

export type WasmModule = { readonly [Symbol.toStringTag]: "WebAssembly.Module" };

interface WasmMemory {
  readonly buffer: ArrayBuffer;
}

/** The functions that an instance may call, by module and name. */
export type Imports = { readonly [module: string]: HostCalls };
/** WebAssembly converts a result of undefined to 0, with which a call of WASI succeeds. */
export type HostCalls = { readonly [name: string]: (...args: never[]) => unknown };

interface Api {
  validate(bytes: Uint8Array): boolean;
  readonly Module: {
    new (bytes: Uint8Array): WasmModule;
    imports(module: WasmModule): readonly { readonly module: string; readonly name: string }[];
  };
  readonly Instance: new (
    module: WasmModule,
    imports: Imports,
  ) => { readonly exports: { readonly memory: WasmMemory; _start(): void } };
}

export const wasm = (globalThis as unknown as { readonly WebAssembly: Api }).WebAssembly;
