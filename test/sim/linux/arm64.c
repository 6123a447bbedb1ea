// What only arm64 can show to a guest. The argument names one case.
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <unistd.h>

#define READ(name) ({ long value; asm volatile("mrs %0, " name : "=r"(value)); value; })
#define CASE(name) if (!strcmp(words[1], #name))
// Repeats code that counts in memory and leaves the count in x9. No register keeps the count between two rounds.
#define COUNT(code, address) ({ \
  asm volatile("0: " code "; cmp x9, %1; mov x9, #0; b.ne 0b" :: "r"(address), "r"(40000000L) : "x9", "x10", "cc", "memory"); \
  printf("%ld\n", rounds); })

static long rounds;
static void spoil(int signal) { asm volatile("mov x7, #9" ::: "x7"); }

static long x7_after(long number, long first, long second) {
  register long x0 asm("x0") = first, x1 asm("x1") = second, x7 asm("x7") = 77, x8 asm("x8") = number;
  asm volatile("svc #0" : "+r"(x0), "+r"(x7) : "r"(x1), "r"(x8) : "memory");
  return x7;
}

int main(int count, char **words) {
  CASE(counter) {
    long before = READ("cntvct_el0");
    sleep(30);
    printf("%ld\n", (READ("cntvct_el0") - before) / READ("cntfrq_el0"));
  }
  CASE(signature) {
    long address;
    asm volatile("mov x30, #4096; hint #25 /* paciasp */; mov %0, x30" : "=r"(address) :: "x30");
    printf("%ld\n", address);
  }
  CASE(x7) {
    signal(SIGUSR1, spoil);
    long page = (long)mmap(0, 4096, PROT_READ, MAP_PRIVATE | MAP_ANON, -1, 0);
    printf("%ld %ld\n", x7_after(SYS_kill, getpid(), SIGUSR1), x7_after(SYS_munmap, page, 4096));
  }
  CASE(exclusive) COUNT("ldxr x9, [%0]; add x9, x9, #1; stxr w10, x9, [%0]; cbnz w10, 0b", &rounds);
  CASE(tagged) COUNT("ldr x9, [%0]; add x9, x9, #1; str x9, [%0]", (long)&rounds | 0x5aL << 56);
  CASE(negative) COUNT("mov w10, #-1; ldr x9, [%0, w10, sxtw 3]; add x9, x9, #1; str x9, [%0, w10, sxtw 3]", &rounds + 1);
}
