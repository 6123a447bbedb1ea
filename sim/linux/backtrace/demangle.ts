/*
 * Turns the symbols of C++ and Rust into the names of their source, with the demangler of the Firefox profiler.
 */
import { readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { wasm } from "../../go/wasm/wasm.ts";

type Bindings = {
  demangle_any(symbol: string): string;
  __wbg_set_wasm(exports: object): void;
  __wbindgen_init_externref_table(): void;
};

let demangler: Bindings | undefined;

/** The entry point of the package needs a bundler that imports WebAssembly, so this links its two files. */
function loadDemangler(): Bindings {
  const bindings: Bindings = createRequire(import.meta.url)("gecko-profiler-demangle/index_bg.js");
  const code = readFileSync(createRequire(import.meta.url).resolve("gecko-profiler-demangle/index_bg.wasm"));
  bindings.__wbg_set_wasm(new wasm.Instance(new wasm.Module(code), { "./index_bg.js": bindings }).exports);
  bindings.__wbindgen_init_externref_table();
  return bindings;
}

const spelledOutString = "std::__cxx11::basic_string<char, std::char_traits<char>, std::allocator<char> >";

/** Returns a symbol of any other language as it is. */
export function demangled(symbol: string): string {
  if (!/^_[ZR]/.test(symbol)) return symbol;
  demangler ??= loadDemangler();
  return demangler.demangle_any(symbol).replaceAll(spelledOutString, "std::string").replaceAll("[abi:cxx11]", "");
}
