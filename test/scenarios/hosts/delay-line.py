"""Creates a tap device that returns every frame after a delay: delay-line.py DEVICE MILLISECONDS.

Some kernels lack netem, and Node.js cannot create a tap device.
"""
import collections
import fcntl
import os
import select
import struct
import sys
import time

TUNSETIFF, IFF_TAP, IFF_NO_PI = 0x400454CA, 0x2, 0x1000

tap = os.open("/dev/net/tun", os.O_RDWR)
fcntl.ioctl(tap, TUNSETIFF, struct.pack("16sH22x", sys.argv[1].encode(), IFF_TAP | IFF_NO_PI))
print("ready", flush=True)
delay = float(sys.argv[2]) / 1000
frames = collections.deque(maxlen=10_000)
while True:
    timeout = max(0, frames[0][0] - time.monotonic()) if frames else None
    if select.select([tap], [], [], timeout)[0]:
        frames.append((time.monotonic() + delay, os.read(tap, 65536)))
    while frames and frames[0][0] <= time.monotonic():
        os.write(tap, frames.popleft()[1])
