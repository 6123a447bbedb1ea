#include "textflag.h"

// Returns from _start. All Go stacks are in linear memory, so the next call of _start continues in the caller.
// The two registers go to memory too, so that a copy of the memory can continue in another instance.
TEXT runtime·simReturnToHost(SB), NOSPLIT, $0-0
	MOVD $callerSP+0(FP), runtime·simSP(SB)
	MOVD g, runtime·simG(SB)
	I32Const $1
	Set PAUSE
	RETUNWIND
