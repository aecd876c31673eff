// Numbers of system calls that package syscall lacks, or names differently for each architecture.

package syscall

const simFstatat, simStatx = 262, 332
