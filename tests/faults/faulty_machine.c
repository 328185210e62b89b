// A library for LD_PRELOAD that gives one process of a test cluster a stalled disk, a wrong clock or faulty DNS.
//
// A process with `--id n1` follows files in $FAULTY_MACHINE_DIR. While `n1.stalled` exists, its fsync calls wait.
// `n1.clock` holds the seconds that are added to its system clock. Its monotonic clock stays right.
// `n1.dns` holds the seconds that getaddrinfo takes. If they are negative, it then finds no address.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <netdb.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

static char stall_file[PATH_MAX];
static char clock_file[PATH_MAX];
static char dns_file[PATH_MAX];
static int (*real_clock_gettime)(clockid_t, struct timespec *);

__attribute__((constructor)) static void find_files(int argc, char **argv) {
    real_clock_gettime = dlsym(RTLD_NEXT, "clock_gettime");
    const char *folder = getenv("FAULTY_MACHINE_DIR");
    for (int i = 1; folder && i + 1 < argc; i++) {
        if (strcmp(argv[i], "--id") == 0) {
            snprintf(stall_file, sizeof stall_file, "%s/%s.stalled", folder, argv[i + 1]);
            snprintf(dns_file, sizeof dns_file, "%s/%s.dns", folder, argv[i + 1]);
            snprintf(clock_file, sizeof clock_file, "%s/%s.clock", folder, argv[i + 1]);
        }
    }
}

static int sync_after_stall(long call, int file) {
    while (access(stall_file, F_OK) == 0) usleep(20000);
    return (int)syscall(call, file);
}

int fsync(int file) { return sync_after_stall(SYS_fsync, file); }

int fdatasync(int file) { return sync_after_stall(SYS_fdatasync, file); }

int clock_gettime(clockid_t clock, struct timespec *time) {
    int result = real_clock_gettime ? real_clock_gettime(clock, time) : (int)syscall(SYS_clock_gettime, clock, time);
    if (result != 0 || clock != CLOCK_REALTIME) return result;

    int saved_errno = errno;
    int file = open(clock_file, O_RDONLY | O_CLOEXEC);
    if (file >= 0) {
        char seconds[32] = {0};
        if (read(file, seconds, sizeof seconds - 1) > 0) time->tv_sec += atol(seconds);
        close(file);
    }
    errno = saved_errno;
    return 0;
}

int getaddrinfo(const char *name, const char *service, const struct addrinfo *hints, struct addrinfo **found) {
    int seconds = 0;
    FILE *file = fopen(dns_file, "re");
    if (file) {
        if (fscanf(file, "%d", &seconds) == 1) sleep(abs(seconds));
        fclose(file);
    }
    __typeof__(getaddrinfo) *real_getaddrinfo = dlsym(RTLD_NEXT, "getaddrinfo");
    return seconds < 0 ? EAI_NONAME : real_getaddrinfo(name, service, hints, found);
}
