/*
 * Distinguishes the code of a server from that of its language: the C library, the loader, sanitizers, allocators and
 * standard libraries. A crash in such code is nearly always the mistake of its caller.
 */
import { demangled } from "./demangle.ts";
import type { FunctionSymbol, Symbols } from "./symbols.ts";

const runtimeLibraries = [
  /^ld-(?:linux|musl)|^libc\.musl/,
  /^lib(?:c|m|mvec|dl|rt|pthread|resolv|nss_\w+|gcc_s|atomic|unwind|stdc\+\+|c\+\+|c\+\+abi|std-[0-9a-f]+)\.so/,
  /^lib(?:(?:a|hwa|l|t|ub)san|clang_rt\..+|jemalloc|mimalloc|tcmalloc\w*)\.so/,
];

/** Whether the whole library of that name belongs to a language. */
export const isRuntimeLibrary = (name: string): boolean => runtimeLibraries.some((pattern) => pattern.test(name));

const runtimeSymbols = [
  /^(?:_start|abort|raise|malloc|calloc|realloc|free|mem(?:cpy|move|set|cmp)|rust_panic|rust_begin_unwind)$/,
  /^_+(?:libc|cxa|gxx|Unwind|interceptor|sanitizer|(?:a|hwa|l|m|t|ub)san|rust|rdl)_/,
  // C++: `new`, `delete`, the namespace `std` with its abbreviations, and reserved namespaces such as `__cxxabiv1`.
  /^_Z(?:n[wa]|d[la]|Z?N?[VKRO]*S[tabsiod]|Z?NK?\d+__)/,
  // Go
  /^(?:runtime|internal|syscall|sync|os|reflect|bytes|strings)[./]/,
];
const rustSymbol = /^_R[A-Z]|17h[0-9a-f]{16}E$/;
const rustCrates = ["std", "core", "alloc", "hashbrown", "panic_abort", "panic_unwind", "__rustc"];
/** These only call a closure of the server. An optimizer inlines that closure, which then has no other frame. */
const closureCaller = /_State_impl.*6_M_runEv$|_Function_handler.*9_M_invoke|__rust_begin_short_backtrace/;

/** Whether a function that was linked into a module of the server belongs to a language. */
export function isRuntimeFunction(symbol: FunctionSymbol, symbols: Symbols): boolean {
  const name = symbol.functionName;
  if (closureCaller.test(name)) return false;
  if (rustSymbol.test(name)) {
    const crate = /(\w+)::/.exec(demangled(name))?.[1];
    return crate === undefined || rustCrates.includes(crate);
  }
  if (runtimeSymbols.some((pattern) => pattern.test(name))) return true;
  return !name.startsWith("_Z") && isOfStaticLibc(symbol, symbols);
}

/**
 * The functions of a static C library have ordinary names, such as `malloc_printerr`. But it is the last input of the
 * linker, and its code begins with the function that calls `main`. Only cold pieces and special sections lie elsewhere.
 */
function isOfStaticLibc(symbol: FunctionSymbol, symbols: Symbols): boolean {
  const [first, main] = [symbols.named("__libc_start_main"), symbols.named("main")];
  if (first === undefined) return false;
  const { at, section, name } = (symbol.name.endsWith(".cold") && symbols.named(symbol.functionName)) || symbol;
  const isLinkedLast = main !== undefined && main.at < first.at;
  return isLinkedLast && section === first.section ? at >= first.at : name.startsWith("__");
}
