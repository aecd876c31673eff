#include "textflag.h"

TEXT ·SyscallNoError(SB),NOSPLIT,$0-48
	BL	runtime·entersyscall(SB)
	MOVD	trap+0(FP), R8
	SVC
	BL	runtime·exitsyscall(SB)
	RET
