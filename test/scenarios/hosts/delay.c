// Returns each packet of the tun device "delay" after a fixed time. Many kernels lack netem, which does the same.
// Each line of the input sets this time, in microseconds, and is answered with a line.
#include <err.h>
#include <fcntl.h>
#include <linux/if.h>
#include <linux/if_tun.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/queue.h>
#include <time.h>
#include <unistd.h>

// Waking for each packet would cost more than copying it.
#define TICK_US 1000

struct packet {
  STAILQ_ENTRY(packet) next;
  long due_us, size;
  char bytes[];
};

static long now_us(void) {
  struct timespec now;
  clock_gettime(CLOCK_MONOTONIC, &now);
  return now.tv_sec * 1000000 + now.tv_nsec / 1000;
}

int main(void) {
  // With offloads, up to 64 kB of a TCP stream pass as one packet, without a checksum.
  struct ifreq device = {.ifr_name = "delay", .ifr_flags = IFF_TUN | IFF_NO_PI | IFF_VNET_HDR};
  int tun = open("/dev/net/tun", O_RDWR | O_NONBLOCK);
  if (tun < 0 || ioctl(tun, TUNSETIFF, &device) || ioctl(tun, TUNSETOFFLOAD, TUN_F_CSUM | TUN_F_TSO4))
    err(1, "/dev/net/tun");

  STAILQ_HEAD(, packet) queue = STAILQ_HEAD_INITIALIZER(queue);
  struct pollfd inputs[] = {{STDIN_FILENO, POLLIN, 0}, {tun, POLLIN, 0}};
  static char buffer[1 << 17];
  struct packet *packet;
  for (long delay_us = 0, size;;) {
    if (STAILQ_EMPTY(&queue)) poll(inputs, 2, -1);
    else poll(inputs, 1, TICK_US / 1000);
    if (inputs[0].revents) {
      if (scanf("%ld", &delay_us) != 1) return 0;
      dprintf(STDOUT_FILENO, "set\n");
    }
    while ((size = read(tun, buffer, sizeof buffer)) > 0) {
      if (!(packet = malloc(sizeof *packet + size))) err(1, "malloc");
      *packet = (struct packet){.due_us = now_us() + delay_us - TICK_US / 2, .size = size};
      memcpy(packet->bytes, buffer, size);
      STAILQ_INSERT_TAIL(&queue, packet, next);
    }
    for (long now = now_us(); (packet = STAILQ_FIRST(&queue)) && packet->due_us <= now; free(packet)) {
      if (write(tun, packet->bytes, packet->size) < 0) warn("write");
      STAILQ_REMOVE_HEAD(&queue, next);
    }
  }
}
