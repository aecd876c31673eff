#include "textflag.h"

TEXT ·SyscallNoError(SB),NOSPLIT,$0-48
	CALL	runtime·entersyscall(SB)
	MOVQ	trap+0(FP), AX
	SYSCALL
	CALL	runtime·exitsyscall(SB)
	RET
