// Runs a command on x86-64 Linux, and makes its system calls behave as on macOS. Its children are not affected.
#include <errno.h>
#include <signal.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/ptrace.h>
#include <sys/syscall.h>
#include <sys/user.h>
#include <sys/wait.h>
#include <unistd.h>

static int is_in_proc(pid_t thread, unsigned long long path) {
  long start = ptrace(PTRACE_PEEKDATA, thread, path, 0);
  return !memcmp(&start, "/proc/", 6) || !memcmp(&start, "/proc", 6);
}

// Called before and after each system call. The kernel overwrites a result that is set before the call.
static void imitate(pid_t thread) {
  struct user_regs_struct r;
  if (ptrace(PTRACE_GETREGS, thread, 0, &r)) return;
  switch (r.orig_rax) {
  case SYS_waitid: // XNU defines WSTOPPED as 0177, so every option selects stopped children.
    r.r10 |= WSTOPPED;
    break;
  case SYS_kill: // XNU returns this for a group that has only zombies.
    if ((int)r.rdi < 0) r.rax = -EPERM;
    break;
  case SYS_openat: // There is no /proc.
    if (is_in_proc(thread, r.rsi)) r.orig_rax = -1, r.rax = -ENOENT;
    break;
  case SYS_prctl: // Orphans go to launchd.
    if (r.rdi == PR_SET_CHILD_SUBREAPER) r.orig_rax = -1;
    break;
  default:
    return;
  }
  ptrace(PTRACE_SETREGS, thread, 0, &r);
}

int main(int count, char **words) {
  if (count < 2) return 127;
  pid_t command = fork();
  if (!command) {
    if (!ptrace(PTRACE_TRACEME, 0, 0, 0)) execvp(words[1], words + 1);
    _exit(127);
  }
  int status;
  if (waitpid(command, &status, 0) < 0 || !WIFSTOPPED(status)) return 127;
  ptrace(PTRACE_SETOPTIONS, command, 0, PTRACE_O_TRACECLONE | PTRACE_O_TRACESYSGOOD | PTRACE_O_EXITKILL);
  ptrace(PTRACE_SYSCALL, command, 0, 0);
  for (pid_t thread; (thread = waitpid(-1, &status, __WALL)) > 0;) {
    if (WIFSTOPPED(status)) {
      long cause = WSTOPSIG(status);
      if (cause == (SIGTRAP | 128)) imitate(thread);
      int is_from_tracing = (cause & 127) == SIGTRAP || cause == SIGSTOP;
      ptrace(PTRACE_SYSCALL, thread, 0, is_from_tracing ? 0 : cause);
    } else if (thread == command) {
      return WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
    }
  }
  return 127;
}
