/* crowd PORT N: opens N connections to a server and keeps them; prints the SQLSTATE of the first
 * that is refused and "reached", or "reset" when one ends without a word. */
#include <arpa/inet.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

static const char startup[] = "\0\0\0\x23\0\3\0\0user\0cairn\0database\0cairn\0";

/* The first bytes of the server's answer. */
static ssize_t greet(int port, char *answer, size_t size)
{
    struct sockaddr_in to = {.sin_family = AF_INET,
                             .sin_port = htons((uint16_t)port),
                             .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    int fd = socket(AF_INET, SOCK_STREAM, 0);
    if (fd < 0 || connect(fd, (struct sockaddr *)&to, sizeof to) ||
        write(fd, startup, sizeof startup) != sizeof startup)
        return -1;
    return read(fd, answer, size); /* the connection stays */
}

int main(int argc, char **argv)
{
    char answer[1024];
    if (argc != 3)
        return 2;
    for (int i = 0; i < atoi(argv[2]); i++) {
        ssize_t n = greet(atoi(argv[1]), answer, sizeof answer - 1);
        if (n <= 0) {
            puts("reset");
            return 1;
        }
        answer[n] = 0;
        for (ssize_t at = 5; answer[0] == 'E' && at < n; at += (ssize_t)strlen(answer + at) + 1) {
            if (answer[at] != 'C')
                continue;
            printf("%.5s reached\n", answer + at + 1);
            return 0;
        }
    }
    puts("all let in");
    return 1;
}
