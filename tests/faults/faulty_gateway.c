// The part of the LD_PRELOAD library that gives one gateway a hung or slow spool, its own DNS server or a one-way network.
//
// A process with `--id g1` follows these files in $FAULTY_MACHINE_DIR:
//   g1.stalled      While it exists, opening a file in a folder `*-spool` waits.
//   g1.slow         While it exists, that takes a second.
//   g1.resolv.conf  It replaces /etc/resolv.conf.
//   g1.unheard      It holds a port. Whatever is sent to that port is lost.
#define _GNU_SOURCE
#include <fcntl.h>
#include <limits.h>
#include <netinet/in.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <time.h>
#include <unistd.h>

static char stall_file[PATH_MAX];
static char slow_file[PATH_MAX];
static char resolver_file[PATH_MAX];
static char port_file[PATH_MAX];

__attribute__((constructor)) static void find_files(int argc, char **argv) {
    const char *folder = getenv("FAULTY_MACHINE_DIR");
    for (int i = 1; folder && i + 1 < argc; i++) {
        if (strcmp(argv[1], "node") != 0 && strcmp(argv[i], "--id") == 0) {
            snprintf(stall_file, sizeof stall_file, "%s/%s.stalled", folder, argv[i + 1]);
            snprintf(slow_file, sizeof slow_file, "%s/%s.slow", folder, argv[i + 1]);
            snprintf(resolver_file, sizeof resolver_file, "%s/%s.resolv.conf", folder, argv[i + 1]);
            snprintf(port_file, sizeof port_file, "%s/%s.unheard", folder, argv[i + 1]);
        }
    }
}

int open64(const char *path, int flags, ...) {
    va_list arguments;
    va_start(arguments, flags);
    mode_t mode = flags & O_CREAT || (flags & O_TMPFILE) == O_TMPFILE ? va_arg(arguments, mode_t) : 0;
    va_end(arguments);

    while (strstr(path, "-spool/") && access(stall_file, F_OK) == 0) usleep(20000);
    if (strstr(path, "-spool/") && access(slow_file, F_OK) == 0) sleep(1);
    if (strcmp(path, "/etc/resolv.conf") == 0 && access(resolver_file, F_OK) == 0) path = resolver_file;
    return (int)syscall(SYS_openat, AT_FDCWD, path, flags, mode);
}

static int is_unheard(int socket, const struct sockaddr_in *to) {
    int file = *port_file ? open(port_file, O_RDONLY | O_CLOEXEC) : -1;
    if (file < 0) return 0;
    char port[8] = {0};
    ssize_t digits = read(file, port, sizeof port - 1);
    close(file);

    struct sockaddr_in peer;
    socklen_t size = sizeof peer;
    if (!to && getpeername(socket, (struct sockaddr *)&peer, &size) == 0) to = &peer;
    return digits > 0 && to && ntohs(to->sin_port) == atoi(port);
}

ssize_t writev(int socket, const struct iovec *parts, int count) {
    return count > 0 && is_unheard(socket, NULL) ? (ssize_t)parts[0].iov_len : syscall(SYS_writev, socket, parts, count);
}

ssize_t sendto(int socket, const void *bytes, size_t length, int flags, const struct sockaddr *to, socklen_t size) {
    if (to && is_unheard(socket, (const struct sockaddr_in *)to)) return (ssize_t)length;
    return syscall(SYS_sendto, socket, bytes, length, flags, to, size);
}

// The kernel stamps a datagram with the system clock, so the stamp must be as wrong as that is.
ssize_t recvmsg(int socket, struct msghdr *message, int flags) {
    ssize_t length = syscall(SYS_recvmsg, socket, message, flags);
    if (length < 0) return length;
    for (struct cmsghdr *it = CMSG_FIRSTHDR(message); it; it = CMSG_NXTHDR(message, it)) {
        if (it->cmsg_level == SOL_SOCKET && it->cmsg_type == SCM_TIMESTAMPNS) {
            clock_gettime(CLOCK_REALTIME, (struct timespec *)CMSG_DATA(it));
        }
    }
    return length;
}
