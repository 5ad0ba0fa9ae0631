/* Counts the fdatasync calls of a process. bench/storage/run.py compiles it and loads it with LD_PRELOAD. */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <unistd.h>

static _Atomic long calls;

int fdatasync(int fd) {
    static int (*real)(int);
    if (!real)
        real = dlsym(RTLD_NEXT, "fdatasync");
    calls++;
    return real(fd);
}

long fdatasync_calls(void) { return calls; }
