// Each function crashes in its own way. `crash` calls the one with the given name.
#include <assert.h>
#include <pthread.h>
#include <setjmp.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

static char *volatile nowhere, *volatile block;
static void (*volatile no_function)(void);
static volatile int count = 100;

// The last statement prevents a tail call.
#define CASE(name, ...) static __attribute__((noipa)) void name(void) { __VA_ARGS__; count++; }

static void raise_again(int number) { signal(number, SIG_DFL); raise(number); count++; }
static void give_up(int number) { abort(); }
static void leave(int number) { _exit(1); }
static void succeed(int number) { exit(0); }
static sigjmp_buf before;
static void jump_back(int number) { siglongjmp(before, 1); }
static void allow(int number) { mprotect(block, 1, PROT_WRITE); }
static void handle(int number, void (*handler)(int), int flags) {
  sigaltstack(&(stack_t){.ss_sp = malloc(1 << 16), .ss_size = 1 << 16}, 0);
  sigaction(number, &(struct sigaction){.sa_handler = handler, .sa_flags = flags}, 0);
}

CASE(store, *nowhere = 1)
CASE(copy, memcpy(nowhere, &block, count))
CASE(measure, count = strlen(nowhere))
CASE(call_null, no_function())
CASE(recurse, volatile char room[200]; room[0] = 1; recurse())
CASE(aborts, if (count) abort())
CASE(asserts, assert(count != 100); assert(count != 101))
CASE(free_twice, block = malloc(9); free(block); free(block))
CASE(aligned, _Alignas(64) char fixed[64], varying[count]; block = fixed; block = varying; count = atoi(nowhere))
CASE(raised_later, handle(SIGSEGV, raise_again, 0); *nowhere = 1)
CASE(raised_at_once, handle(SIGSEGV, raise_again, SA_NODEFER); no_function())
CASE(handler_aborts, handle(SIGSEGV, give_up, SA_ONSTACK); count = strlen(nowhere))
CASE(handler_exits, handle(SIGSEGV, leave, SA_NODEFER); *nowhere = 1)
CASE(child_succeeds, handle(SIGSEGV, succeed, SA_ONSTACK); if (fork() == 0) *nowhere = 1; wait(0))
CASE(abort_exits, handle(SIGABRT, leave, 0); abort())
CASE(jumps_back, handle(SIGSEGV, jump_back, 0); if (!sigsetjmp(before, 1)) *nowhere = 1; abort())
CASE(goes_on, handle(SIGSEGV, allow, 0); block = mmap(0, 1, 0, MAP_PRIVATE | MAP_ANON, -1, 0); *block = 1; abort())
CASE(abort_raised, handle(SIGABRT, raise_again, SA_NODEFER); abort())
CASE(in_child, if (fork() == 0) abort(); wait(0))
CASE(in_thread, pthread_t thread; pthread_create(&thread, 0, (void *)measure, 0); pthread_join(thread, 0))
CASE(at_sigterm, handle(SIGTERM, give_up, 0); raise(SIGTERM))
CASE(asserts_later, count++; asserts())
CASE(smash, char text[8]; block = text; memset(block, 'x', count); *nowhere = 1)

#define RUN(name) if (strcmp(wanted, #name) == 0) name();

void crash(const char *wanted) {
  RUN(store) RUN(copy) RUN(measure) RUN(call_null) RUN(recurse) RUN(aborts) RUN(asserts) RUN(free_twice) RUN(aligned)
  RUN(raised_later) RUN(raised_at_once) RUN(handler_aborts) RUN(abort_raised) RUN(in_child) RUN(in_thread)
  RUN(at_sigterm) RUN(asserts_later) RUN(smash)
  RUN(handler_exits) RUN(child_succeeds) RUN(abort_exits) RUN(jumps_back) RUN(goes_on)
  count++;
}
