// Prints values of rdrand and rdseed, and then bytes that only look like these instructions.
// With an argument, it lets that library do so, which is another build of this file.
#include <dlfcn.h>
#include <pthread.h>
#include <stdio.h>

__asm__(".text\n"
        ".p2align 4\n without_table: rdrand %rax; ret\n"
        ".p2align 4\n in_constant: .cfi_startproc; movabs $0xf0c70f48f0c70f48, %rax; ret\n"
        "in_function: .byte 0x48, 0x0f, 0xc7, 0xf0, 0x73, 0xfa, 0xc3, 0x90; .cfi_endproc\n"
        "between_functions: .byte 0x48, 0x0f, 0xc7, 0xf8, 0x73, 0xfa, 0xc3, 0x90\n");
#pragma GCC visibility push(hidden)
extern long without_table(void), in_constant(void), in_function, between_functions;
#pragma GCC visibility pop

void *show(void *unused) {
  unsigned long wide, half = -1, quarter = -1;
  char succeeds;
  __asm__ volatile("clc; rdseed %%r9; setc %1; mov %%r9, %0" : "=r"(wide), "=r"(succeeds) : : "r9");
  __asm__ volatile("rdrand %k0; rdrand %w1" : "+r"(half), "+r"(quarter));
  printf("%lx\n%lx\n%lx\n%lx\n", wide, half, quarter, without_table());
  printf("%d %lx %lx %lx %lx %lx\n", succeeds, half >> 32, quarter >> 16, in_constant(), in_function, between_functions);
  return 0;
}

int main(int count, char **words) {
  pthread_t thread;
  pthread_create(&thread, 0, count > 1 ? dlsym(dlopen(words[1], RTLD_NOW), "show") : show, 0);
  pthread_join(thread, 0);
}
